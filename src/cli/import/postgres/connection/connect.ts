import { userInfo } from 'node:os';
import { codeOf, messageOf, onAbort } from '../../../../common/base/index.ts';
import { UsageError } from '../../../../settings/index.ts';
import { Client } from '../driver.ts';
import { ImportRefusal } from '../findings.ts';
import { type Encryption, encryptionsFor } from './encryption.ts';
import type { Address, ConnectionParameters } from './parameters.ts';
import { readPassword } from './user-files.ts';

const CONNECT_SECONDS = 30;
const KEEP_ALIVE_MS = 30_000;
const NO_TLS = 'The server does not support SSL connections';
const NOT_BOUND =
  'channel_binding=require needs TLS and a SCRAM password, which the server has not asked for';

const SESSIONS = [
  'any',
  'primary',
  'standby',
  'prefer-standby',
  'read-write',
  'read-only',
] as const;
/** Returns the values of `target_session_attrs` that the server satisfies. */
const SESSION = `select array[case when pg_is_in_recovery() then 'standby' else 'primary' end,
  case current_setting('transaction_read_only') when 'on' then 'read-only' else 'read-write' end] as kinds`;

export interface Connected {
  readonly client: Client;
  readonly encryption: Encryption;
}

/** Connects to the first server that accepts, in the first way that it accepts. Throws UsageError or ImportRefusal. */
export async function connect(
  parameters: ConnectionParameters,
  signal: AbortSignal,
): Promise<Connected> {
  const wanted = parameters.choice('target_session_attrs', SESSIONS) ?? 'any';
  const reasons = new Set<string>();
  for (const session of wanted === 'prefer-standby' ? ['standby', 'any'] : [wanted]) {
    for (const address of parameters.addresses()) {
      for (const encryption of encryptionsFor(parameters, address)) {
        signal.throwIfAborted();
        const attempt = new Attempt(parameters, address, encryption);
        try {
          return { client: await attempt.run(session, signal), encryption };
        } catch (error) {
          reasons.add(reasonOf(error));
          if (!attempt.mayTryOtherEncryption) break;
        }
      }
    }
  }
  if (reasons.size > 1) reasons.delete(NO_TLS);
  throw new ImportRefusal(`cannot connect to PostgreSQL: ${[...reasons].join('; ')}`);
}

/** One try to log in. It follows the driver's messages, since the driver can offer channel binding but not insist on it. */
class Attempt {
  /** Whether the server was reached, and has not let the user in. */
  mayTryOtherEncryption = false;
  readonly #client: Client;
  readonly #needsBinding: boolean;
  #offersBinding = false;
  #hasProvedItself = false;

  constructor(
    parameters: ConnectionParameters,
    { name, host, port }: Address,
    { tls }: Encryption,
  ) {
    const binding = parameters.choice('channel_binding', ['disable', 'prefer', 'require']);
    this.#needsBinding = binding === 'require';
    const user = parameters.get('user') ?? userInfo().username;
    const database = parameters.get('dbname') ?? user;
    const password = (): string => {
      if (this.#needsBinding && !this.#offersBinding) throw new Error(NOT_BOUND);
      const login = [name, String(port), database, user];
      return parameters.get('password') ?? readPassword(parameters.get('passfile'), login);
    };
    const seconds = Number(parameters.get('connect_timeout') ?? CONNECT_SECONDS);
    if (!Number.isInteger(seconds)) throw new UsageError('connect_timeout must be whole seconds');
    this.#client = new Client({
      host,
      port,
      user,
      database,
      password,
      ssl: tls,
      sslnegotiation:
        (tls && parameters.choice('sslnegotiation', ['postgres', 'direct'])) || 'postgres',
      enableChannelBinding: tls !== false && binding !== 'disable',
      options: parameters.get('options'),
      application_name: parameters.get('application_name') ?? 'quorate import',
      connectionTimeoutMillis: seconds * 1000,
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
    });
    // An error also rejects the call that is waiting.
    this.#client.on('error', () => {});
    this.#client.connection
      .on('connect', () => {
        this.mayTryOtherEncryption = true;
      })
      .on('authenticationSASL', ({ mechanisms }: { mechanisms: string[] }) => {
        this.#offersBinding = tls !== false && mechanisms.includes('SCRAM-SHA-256-PLUS');
      })
      .on('authenticationSASLFinal', () => {
        this.#hasProvedItself = true;
      });
  }

  async run(session: string, signal: AbortSignal): Promise<Client> {
    const client = this.#client;
    const close = (): void => void client.connection.stream.destroy();
    const unlisten = onAbort(signal, close);
    try {
      await client.connect();
      this.mayTryOtherEncryption = false;
      if (this.#needsBinding && !this.#hasProvedItself) throw new Error(NOT_BOUND);
      if (session !== 'any' && !(await client.query(SESSION)).rows[0].kinds.includes(session))
        throw new Error(`${client.host} does not match target_session_attrs=${session}`);
      return client;
    } catch (error) {
      close();
      throw error;
    } finally {
      unlisten();
    }
  }
}

/** If a host has several addresses, Node's error has only a code. */
export function reasonOf(error: unknown): string {
  const isUntrusted = /SELF_SIGNED|^UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)/.test(codeOf(error));
  if (!isUntrusted) return messageOf(error) || codeOf(error);
  return "no trusted CA has signed the server's certificate. Name the certificate of its CA with sslrootcert=FILE";
}
