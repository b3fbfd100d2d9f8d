import { existsSync } from 'node:fs';
import process from 'node:process';
import { UsageError } from '../../../../settings/index.ts';
import { parseUrl } from './url.ts';
import { readService } from './user-files.ts';

/** libpq's keywords that matter to an import, with the variables that supply their defaults. */
const VARIABLES = {
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  port: 'PGPORT',
  dbname: 'PGDATABASE',
  user: 'PGUSER',
  password: 'PGPASSWORD',
  passfile: 'PGPASSFILE',
  options: 'PGOPTIONS',
  application_name: 'PGAPPNAME',
  connect_timeout: 'PGCONNECT_TIMEOUT',
  target_session_attrs: 'PGTARGETSESSIONATTRS',
  channel_binding: 'PGCHANNELBINDING',
  sslmode: 'PGSSLMODE',
  sslnegotiation: 'PGSSLNEGOTIATION',
  sslrootcert: 'PGSSLROOTCERT',
  sslcrl: 'PGSSLCRL',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslpassword: undefined,
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  ssl_max_protocol_version: 'PGSSLMAXPROTOCOLVERSION',
};

/** libpq's safeguards that the driver lacks, each with its variable and the values that ask for nothing. */
const UNSUPPORTED: Readonly<Record<string, readonly [variable: string, ...harmless: string[]]>> = {
  gssencmode: ['PGGSSENCMODE', 'disable', 'prefer'],
  require_auth: ['PGREQUIREAUTH'],
  requirepeer: ['PGREQUIREPEER'],
  requiressl: ['PGREQUIRESSL', '0'],
  sslcertmode: ['PGSSLCERTMODE', 'allow'],
  sslcompression: ['PGSSLCOMPRESSION', '0', '1'],
  sslcrldir: ['PGSSLCRLDIR'],
  sslsni: ['PGSSLSNI', '1'],
};

const DEFAULT_PORT = '5432';
const PORT_MAX = 65_535;
/** Linux distributions build libpq with the first of these directories, and all others with the second. */
const DEFAULT_SOCKETS = ['/var/run/postgresql', '/tmp'];

type Keyword = keyof typeof VARIABLES;

export interface Address {
  /** What the certificate and the password file call the server. */
  readonly name: string;
  /** A host name, an IP address, or the directory of a Unix socket. */
  readonly host: string;
  readonly port: number;
}

/**
 * What a URL means to libpq, the library behind `psql`: its own parameters, then those of its service, and then the
 * environment's. The driver `pg` reads URLs differently, above all their TLS settings, so it never sees one.
 * The constructor and the methods throw UsageError.
 */
export class ConnectionParameters {
  readonly #given: ReadonlyMap<string, string>;

  constructor(url: string) {
    const own = parseUrl(url);
    const service = own.get('service') ?? process.env.PGSERVICE;
    this.#given = new Map([...(service ? readService(service) : []), ...own]);
    for (const [keyword, [variable, ...harmless]] of Object.entries(UNSUPPORTED)) {
      const value = this.#given.get(keyword) ?? process.env[variable];
      if (value && !harmless.includes(value))
        throw new UsageError(`the import does not support ${keyword}=${value} (or ${variable})`);
    }
    // Unlike libpq, this ignores what ORMs add, such as Prisma's `schema`, unless it may be meant to protect the connection.
    for (const keyword of this.#given.keys()) {
      if (/ssl|tls/i.test(keyword) && !(keyword in VARIABLES || keyword in UNSUPPORTED))
        throw new UsageError(`psql has no parameter ${keyword}. Use sslmode and sslrootcert`);
    }
  }

  /** An empty value selects the built-in default, and not the variable. */
  get(keyword: Keyword): string | undefined {
    const variable = VARIABLES[keyword];
    return (this.#given.get(keyword) ?? (variable && process.env[variable])) || undefined;
  }

  /** Returns the value of a parameter that must be one of `choices`. */
  choice<const T extends string>(keyword: Keyword, choices: readonly T[]): T | undefined {
    const value = this.get(keyword);
    const chosen = choices.find((each) => each === value);
    if (chosen !== value) throw new UsageError(`${keyword} must be one of ${choices.join(', ')}`);
    return chosen;
  }

  /** Returns the servers to try, in their order. */
  addresses(): Address[] {
    const [names, numeric, ports] = (['host', 'hostaddr', 'port'] as const).map(
      (keyword) => this.get(keyword)?.split(',') ?? [],
    );
    const length = Math.max(names.length, numeric.length, 1);
    const fits = (list: readonly string[]): boolean => list.length === 0 || list.length === length;
    if (!fits(names) || !fits(numeric) || !(fits(ports) || ports.length === 1))
      throw new UsageError('host, hostaddr and port must list the same number of servers');
    return Array.from({ length }, (_, i) => {
      const port = Number((ports[i] ?? ports[0]) || DEFAULT_PORT);
      if (!Number.isInteger(port) || port < 1 || port > PORT_MAX)
        throw new UsageError(`the port of PostgreSQL must be a number from 1 to ${PORT_MAX}`);
      const host = numeric[i] || names[i];
      return host ? [{ name: names[i] || host, host, port }] : localAddresses(port);
    }).flat();
  }
}

/** libpq would try only the socket. A server in a container has none, and applications reach it as localhost. */
function localAddresses(port: number): Address[] {
  const directory = DEFAULT_SOCKETS.find((each) => existsSync(each));
  const sockets = directory && existsSync(`${directory}/.s.PGSQL.${port}`) ? [directory] : [];
  return [...sockets, 'localhost'].map((host) => ({ name: 'localhost', host, port }));
}
