import { QuorateError } from '../../common/base/index.ts';
import {
  type ExtensionResponse,
  isSupportedRelease,
  releaseMismatch,
  UNANNOUNCED_RELEASE,
} from '../../common/wire/index.ts';

/** Returns RELEASE_UNSUPPORTED if this client cannot work with the node that has answered its Hello like this. */
export function releaseRefusal(
  address: string,
  hello: Extract<ExtensionResponse, { readonly type: 'hello' }>,
): QuorateError | undefined {
  const release = hello.release ?? UNANNOUNCED_RELEASE;
  if (isSupportedRelease(release)) return undefined;
  const text = `${releaseMismatch(`the node at ${address}`, release)}. Use a client of that node's release, or upgrade the older one`;
  return new QuorateError('RELEASE_UNSUPPORTED', text);
}
