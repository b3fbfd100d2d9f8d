import { messageOf } from '../../common/base/index.ts';
import type { TlsOptions, TlsTrust } from '../../common/platform/public.ts';
import { polledFile } from '../credentials/polled-file.ts';
import type { CredentialSource } from '../credentials/watched-credentials.ts';
import { type ClusterSettings, TLS_FILES } from './cluster-variables.ts';

/** Returns the TLS files that the variables name, for reloading. `tls` is what they held at the start. */
export function certificateSource<T extends TlsOptions | TlsTrust>(
  variables: ClusterSettings['variables'],
  tls: T,
): CredentialSource<{ readonly tls: T }> {
  const files = Object.entries(TLS_FILES)
    .filter(([, name]) => name in variables)
    .map(([option, name]) => ({ option, name, poll: polledFile(variables[name]) }));
  const read = async (): Promise<{ readonly tls: T }> => {
    const contents: Record<string, string> = {};
    for (const { option, name, poll } of files) {
      contents[option] = await poll().catch((error: unknown) => {
        throw new Error(`the file in ${name} cannot be read: ${messageOf(error)}`);
      });
    }
    return { tls: { ...tls, ...contents } };
  };
  return { initial: { tls }, read };
}
