import { codeOf, hangUp, messageOf, type Network } from '../../common/base/index.ts';

const DIAL_MS = 1_000;

/** Returns why an address accepts no connection, such as ECONNREFUSED; undefined = it does. Never rejects. */
export async function whyUnreachable(
  network: Network,
  address: string,
): Promise<string | undefined> {
  try {
    hangUp(await network.dial(address, DIAL_MS));
    return undefined;
  } catch (error) {
    return codeOf(error) || messageOf(error);
  }
}
