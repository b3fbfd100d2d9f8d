import { execFileSync } from 'node:child_process';
import { CERT, KEY } from '../processes/replicas.ts';

const NEW_CERTIFICATE =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 400';

/** The TLS files of a program, as the variables of `openDatabase`. Empty for a program without TLS. */
export type TlsFiles = Readonly<
  Partial<Record<'QUORATE_CERT' | 'QUORATE_KEY' | 'QUORATE_CA', string>>
>;

/** One self-signed certificate for everyone, which names none of the hosts. */
export const SHARED_CERTIFICATE: TlsFiles = { QUORATE_CERT: CERT, QUORATE_KEY: KEY };

/** Returns the same files as flags of a command. */
export function flagsOf(files: TlsFiles): string[] {
  return Object.entries(files).flatMap(([variable, file]) => [
    variable.replace('QUORATE_', '--').toLowerCase(),
    file,
  ]);
}

/** A CA. Its files are named relative to `directory`, where the programs that use them must run. */
export class Authority {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.#createCertificate('authority', []);
  }

  /** `alternativeNames` has the form `DNS:n1,IP:127.0.0.1`. */
  issue(name: string, alternativeNames = `DNS:${name}`): TlsFiles {
    this.#createCertificate(name, [
      '-CA authority.crt -CAkey authority.key',
      '-addext basicConstraints=CA:FALSE',
      `-addext subjectAltName=${alternativeNames}`,
    ]);
    return { QUORATE_CERT: `${name}.crt`, QUORATE_KEY: `${name}.key`, QUORATE_CA: 'authority.crt' };
  }

  #createCertificate(name: string, options: readonly string[]): void {
    const files = `-keyout ${name}.key -out ${name}.crt`;
    const command = [NEW_CERTIFICATE, `-subj /CN=${name}`, files, ...options].join(' ');
    execFileSync('openssl', command.split(' '), { cwd: this.#directory, stdio: 'pipe' });
  }
}
