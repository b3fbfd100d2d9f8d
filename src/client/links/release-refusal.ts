import { QuorateError } from '../../common/base/index.ts';
import {
  type ExtensionResponse,
  isSupportedRelease,
  RELEASE_BEFORE_UNANNOUNCED,
  releaseMismatch,
  TAKES_CONFIRMED_READS,
  UNANNOUNCED_RELEASE,
} from '../../common/wire/index.ts';

/** Returns RELEASE_UNSUPPORTED if this client cannot work with the node that has answered its Hello like this. */
export function releaseRefusal(
  address: string,
  hello: Extract<ExtensionResponse, { readonly type: 'hello' }>,
): QuorateError | undefined {
  const hasLastFeature = ((hello.features ?? 0) & TAKES_CONFIRMED_READS) !== 0;
  const release =
    hello.release ?? (hasLastFeature ? UNANNOUNCED_RELEASE : RELEASE_BEFORE_UNANNOUNCED);
  if (isSupportedRelease(release)) return undefined;
  const text = `${releaseMismatch(`the node at ${address}`, release)}. Use a client of that node's release, or upgrade the older one`;
  return new QuorateError('RELEASE_UNSUPPORTED', text);
}
