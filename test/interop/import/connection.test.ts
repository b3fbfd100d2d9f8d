// A URL means what it means to psql. The oracle is the real psql 18, with the same URL, variables and files.
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  ConnectionParameters,
  connect,
} from '../../../src/cli/import/postgres/connection/index.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { freePort } from '../../support/processes/processes.ts';
import { answerOf, PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForFile, directoryForTest } from '../../support/temporary-directory.ts';
import { NEWEST_POSTGRES, problemOf } from '../postgres.ts';
import { type Pair, useStage } from './stage.ts';

type Variables = Record<string, string>;

const SESSION = `select concat_ws(' ', current_user, current_database(), current_setting('work_mem'), version, client_dn,
  case when inet_server_addr() is null then 'socket' end) as session from pg_stat_ssl where pid = pg_backend_pid()`;
const RULES = `local all all trust
  hostssl all secure 127.0.0.1/32 scram-sha-256
  hostssl all certified 127.0.0.1/32 cert
  hostssl all encrypted 127.0.0.1/32 trust
  hostnossl all plain 127.0.0.1/32 trust
  host all careless 127.0.0.1/32 password
  host all test 127.0.0.1/32 trust`;
const PASSWORD = 'hunter/2:#?+';
const MODES = ['', 'disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'];
const problem = problemOf(NEWEST_POSTGRES);

describe.skipIf(problem !== undefined)(`connecting (${problem ?? 'installed'})`, () => {
  const stage = useStage(NEWEST_POSTGRES);
  const files = directoryForFile('certificates');
  const [right, wrong, client] = ['server', 'other', 'client'].map((name) => join(files, name));
  let pair: Pair;
  let port: string;
  let host: string;

  function certify(path: string, name: string, ...more: string[]): void {
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'.split(' ');
    const paths = ['-keyout', `${path}.key`, '-out', `${path}.crt`];
    execFileSync('openssl', [...request, '-subj', `/CN=${name}`, ...paths, ...more], {
      stdio: 'ignore',
    });
  }

  /** Lets the server offer TLS with this certificate, or none. */
  async function serve(certificate: string | undefined): Promise<void> {
    const directory = stage.postgresDirectory;
    const { uid, gid } = fs.statSync(directory);
    for (const suffix of certificate === undefined ? [] : ['crt', 'key']) {
      fs.copyFileSync(`${certificate}.${suffix}`, join(directory, `server.${suffix}`));
      fs.chownSync(join(directory, `server.${suffix}`), uid, gid);
    }
    const loaded = () => pair.psql('select pg_conf_load_time()');
    const before = loaded();
    pair.psql(`alter system set ssl = ${certificate !== undefined}; select pg_reload_conf()`);
    await vi.waitUntil(() => loaded() !== before, { timeout: 60_000 });
  }

  function homeWith(contents: Record<string, string | Buffer>): Variables {
    const HOME = directoryForTest('home');
    for (const [name, content] of Object.entries(contents)) {
      fs.mkdirSync(dirname(join(HOME, name)), { recursive: true });
      fs.writeFileSync(join(HOME, name), content, { mode: 0o600 });
    }
    return { HOME };
  }

  function theirs(url: string, variables: Variables = {}): string {
    const { status, stdout } = spawnSync(`${NEWEST_POSTGRES}/psql`, ['-XAtwc', SESSION, url], {
      env: { HOME: files, ...variables },
      encoding: 'utf8',
    });
    return status === 0 ? stdout.trim() : 'refused';
  }

  function setVariables(variables: Variables): void {
    vi.unstubAllEnvs();
    for (const name of Object.keys(process.env))
      if (name.startsWith('PG')) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries({ HOME: files, ...variables }))
      vi.stubEnv(name, value);
  }

  async function ours(url: string, variables: Variables = {}): Promise<string> {
    setVariables(variables);
    const opening = async () =>
      connect(new ConnectionParameters(url), new AbortController().signal);
    const connected = await opening().catch(() => undefined);
    if (connected === undefined) return 'refused';
    const [{ session }] = (await connected.client.query(SESSION)).rows;
    await connected.client.end();
    expect(connected.encryption.description.startsWith('encrypted')).toBe(session.includes('TLS'));
    return session;
  }

  /** Checks that both do the same, and returns that. */
  async function both(url: string, variables: Variables = {}): Promise<string> {
    const expected = theirs(url, variables);
    expect(await ours(url, variables), `${url} ${JSON.stringify(variables)}`).toBe(expected);
    return expected;
  }

  const at = (login: string, query = ''): string =>
    `postgres://${login}@${host}/${pair.name}?${query}`;
  const secure = (query: string): string => at(`secure:${encodeURIComponent(PASSWORD)}`, query);

  beforeAll(async () => {
    const roles = ['secure', 'certified', 'encrypted', 'plain', 'careless'];
    pair = await stage.pair(
      `create table t (x int); insert into t values (1);
      ${roles.map((role) => `create role ${role} login superuser password '${PASSWORD}';`).join('')}`,
      'create table t (x int)',
    );
    ({ host, port } = new URL(pair.url));
    certify(right, 'db.test', '-addext', 'subjectAltName=DNS:db.test,IP:127.0.0.1');
    certify(wrong, '127.0.0.1');
    certify(client, 'certified');
    fs.copyFileSync(`${client}.crt`, join(stage.postgresDirectory, 'clients.crt'));
    fs.writeFileSync(join(stage.postgresDirectory, 'pg_hba.conf'), RULES);
    pair.psql("alter system set ssl_ca_file = 'clients.crt'");
    await serve(right);
  });

  afterEach(() => vi.unstubAllEnvs());

  test.for(MODES)(
    'sslmode=%s, with each root certificate and each rule of the server',
    async (mode) => {
      for (const root of ['', `sslrootcert=${right}.crt`, `sslrootcert=${wrong}.crt`]) {
        const query = [mode && `sslmode=${mode}`, root].filter(Boolean).join('&');
        for (const role of root === '' || IS_FULL_RUN ? ['test', 'encrypted', 'plain'] : ['test'])
          await both(at(role, query));
      }
    },
  );

  test('a server without TLS, and one whose common name is its address', async () => {
    await serve(undefined);
    for (const mode of MODES) await both(at('test'), mode ? { PGSSLMODE: mode } : {});
    await serve(wrong);
    expect(await both(at('test', `sslmode=verify-full&sslrootcert=${wrong}.crt`))).toContain('TLS');
    await serve(right);
  });

  test('parameters, variables and files that let the user in', async () => {
    const { name } = pair;
    const root = `sslrootcert=${right}.crt`;
    const socket = stage.postgresDirectory;
    const login = { PGHOST: '127.0.0.1', PGPORT: port, PGUSER: 'secure', PGDATABASE: name };
    const home = homeWith({
      '.pgpass': `# note\n127.0.0.1:1:*:*:other\n*:${port}:${name}:secure:${PASSWORD.replace(':', '\\:')}\n`,
      '.pg_service.conf': `[a]\nport=1\n[b]\n# note\nhost=127.0.0.1\nport=${port}\nuser=plain\ndbname=${name}\n[c]\nsslmode=require`,
      '.postgresql/root.crt': fs.readFileSync(`${right}.crt`),
      '.postgresql/postgresql.crt': fs.readFileSync(`${client}.crt`),
      '.postgresql/postgresql.key': fs.readFileSync(`${client}.key`),
    });
    const cases: [string, Variables?][] = [
      [at('test', 'ssl=true')],
      [at('test', 'sslmode=disable'), { PGSSLMODE: 'require' }],
      [at('test', 'sslmode=require&sslnegotiation=direct')],
      [at('test', 'ssl_max_protocol_version=TLSv1.2&gssencmode=disable&connect_timeout=60')],
      [at('test', 'options=-c%20work_mem%3D7MB'), { PGOPTIONS: '-c work_mem=9MB' }],
      [at('test'), { PGOPTIONS: '-c work_mem=9MB', PGUSER: 'plain' }],
      [at('test'), { PGSSLMODE: 'verify-full', PGSSLROOTCERT: `${right}.crt` }],
      [at('certified', `sslcert=${client}.crt&sslkey=${client}.key`)],
      [at('certified', 'sslmode=verify-full'), home],
      [at('secure'), home],
      [at('secure', `passfile=${home.HOME}/.pgpass`)],
      [at('secure:hunter%2F2:#?+')],
      [at('test', 'user=secure&password=hunter/2:#?+&dbname=postgres')],
      [at('careless'), { PGPASSWORD: PASSWORD }],
      [secure('sslmode=require&channel_binding=require')],
      [secure('channel_binding=disable')],
      ['postgres://', { ...login, PGPASSWORD: PASSWORD }],
      ['postgresql://?service=b', { ...home, PGUSER: 'test' }],
      ['postgres://test@', { PGSERVICE: 'b', PGSERVICEFILE: `${home.HOME}/.pg_service.conf` }],
      [`postgres://test@db.test:${port}/${name}?hostaddr=127.0.0.1&sslmode=verify-full&${root}`],
      [`postgres://test@other.test:${port}/${name}?hostaddr=127.0.0.1&sslmode=verify-ca&${root}`],
      [
        `postgres://test@127.0.0.1:${await freePort()},${host}/${name}?target_session_attrs=read-write`,
      ],
      [at('test', 'target_session_attrs=prefer-standby')],
      [`postgres://test@${encodeURIComponent(socket)}:${port}/${name}?sslmode=verify-full`],
      [`postgres:///${name}?host=${socket}&port=${port}&user=test`],
    ];
    for (const [url, variables] of cases)
      expect(await both(url, variables), url).not.toBe('refused');
  });

  test('what psql refuses is refused with a reason, and without the password', async () => {
    const { name } = pair;
    const open = homeWith({ '.pgpass': '*:*:*:*:hunter' });
    fs.chmodSync(`${open.HOME}/.pgpass`, 0o644);
    const other = `postgres://test@other.test:${port}/${name}?hostaddr=127.0.0.1`;
    const cases: [string, string, Variables?][] = [
      [at('secure:hunter3', 'sslmode=require'), 'password authentication failed'],
      [at('secure'), 'asks for a password'],
      [at('secure'), 'chmod 600', open],
      [secure('sslmode=disable'), 'no encryption'],
      [secure('sslmode=verify-full'), 'sslrootcert=FILE'],
      [secure('sslmode=verify-ca'), 'sslrootcert=FILE'],
      [
        secure('sslmode=require'),
        'no trusted CA',
        homeWith({ '.postgresql/root.crt': fs.readFileSync(`${wrong}.crt`) }),
      ],
      [secure('sslrootcert=system'), 'no trusted CA'],
      [secure('sslrootcert=system&sslmode=require'), 'needs sslmode=verify-full'],
      [`${other}&sslmode=verify-full&sslrootcert=${right}.crt`, 'other.test'],
      [secure('sslmode=on'), 'must be one of'],
      [secure('sslmod=require'), 'no parameter sslmod'],
      [secure('sslnegotiation=direct'), 'needs sslmode=require'],
      [secure(`sslmode=require&sslcert=${client}.crt`), 'needs sslkey'],
      [at('test', 'channel_binding=require'), 'SCRAM'],
      [at('careless', 'channel_binding=require'), 'SCRAM', { PGPASSWORD: PASSWORD }],
      [at('test', 'target_session_attrs=standby'), 'does not match'],
      [at('test'), 'does not support require_auth', { PGREQUIREAUTH: 'scram-sha-256' }],
      [at('test', 'service=none'), 'has no service none'],
      [`postgres://127.0.0.1:${port}/hunter@${host}/${name}`, '%2F'],
      [`postgres://secure:hunter@${host}x/${name}`, 'not valid'],
      [at('secure:hunter%'), '%25'],
    ];
    for (const [url, reason, variables = {}] of cases) {
      expect(theirs(url, variables), url).toBe('refused');
      setVariables(variables);
      const { code, said } = await answerOf(['import', url, '--for', 'sql', '--print-schema']);
      expect(code, url).not.toBe(0);
      expect(said).toContain(reason);
      expect(said).not.toContain('hunter');
    }
    for (const [words, reason] of [
      [[secure(''), name], 'last argument'],
      [[name, 'host=127.0.0.1 password=hunter'], 'postgres://'],
    ] as const) {
      const { said } = await answerOf(['import', '--for', 'sql', ...words]);
      expect(said).toContain(reason);
      expect(said).not.toContain('hunter');
    }
  });

  test('the differences that the manual lists', async () => {
    for (const query of ['schema=public&connection_limit=5', 'sslmode=no-verify']) {
      expect(theirs(at('test', query))).toBe('refused');
      expect(await ours(at('test', query))).toContain('TLS');
    }
    const mistyped = at('test', `sslmode=require&sslrootcert=${right}.typo`);
    expect(theirs(mistyped)).toContain('TLS');
    expect(await ours(mistyped)).toBe('refused');
    setVariables({});
    const local = new ConnectionParameters(`postgres://:${port}/app`).addresses();
    expect(local).toEqual([{ name: 'localhost', host: 'localhost', port: Number(port) }]);

    const words = ['import', '-s', stage.node.address, '--for', 'sql', pair.name];
    const url = secure('sslmode=verify-full');
    const env = { NODE_EXTRA_CA_CERTS: `${right}.crt` };
    const program = new Program([process.execPath, PROGRAM, ...words, url], { env });
    expect(await program.finish()).toMatchObject({ code: 0 });
    expect(await pair.values('select * from t')).toEqual([[1]]);
  });

  test.for([
    ['sslmode=disable', 'not encrypted'],
    ['', 'encrypted, but the server is not verified. To verify it, add sslmode=verify-full'],
    ['sslrootcert=ROOT', "encrypted, and the server's certificate is verified, but not its name"],
    [
      'sslrootcert=ROOT&sslmode=verify-full',
      "encrypted, and the server's certificate and name are verified",
    ],
  ])('one line says how safe the connection is with "%s"', async ([query, line]) => {
    setVariables({});
    const url = at('test', query.replace('ROOT', `${right}.crt`));
    const { said } = await answerOf(['import', url, '--for', 'sql', '--print-schema']);
    expect(said.split('\n')[0]).toBe(`quorate: the connection to PostgreSQL is ${line}`);
  });
});
