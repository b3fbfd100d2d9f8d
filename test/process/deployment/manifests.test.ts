import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program, quorateInProcess } from '../../support/processes/program.ts';
import { S3Server } from '../../support/s3-server.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The commands of the manifests in examples/, as plain processes without a shell: names, paths and ports are replaced, nothing else. */

const root = directoryForFile('manifests');
const example = (path: string) =>
  readFileSync(new URL(`../../../examples/${path}`, import.meta.url), 'utf8');

afterEach(() => Program.killAll());

/** Runs the assignments and the `mkdir`, `cp` and `openssl` lines of a README in a new directory, and returns it. */
function secretsOf(readme: string): string {
  const lines = example(readme).replaceAll('\\\n', '').split('\n');
  const cwd = mkdtempSync(join(root, 'secrets-'));
  const script = lines.filter((line) => /^(mkdir |cp |openssl |[A-Z]+=)/.test(line)).join('\n');
  execFileSync('sh', ['-ec', script], { cwd, stdio: 'ignore' });
  return cwd;
}

interface RunningCluster {
  /** The nodes' HTTP addresses. */
  readonly ports: readonly string[];
  readonly programs: readonly Program[];
  status(): Promise<string>;
  /** Starts another node, and resolves to its HTTP address. */
  start(host: string, args: readonly string[]): Promise<string>;
}

/** Starts a node for each host name. Resolves once all are encrypted voters and have a backup. */
async function startCluster(
  commands: ReadonlyMap<string, readonly string[]>,
  paths: Readonly<Record<string, string>>,
  { env = {}, tls = [] as readonly string[] } = {},
): Promise<RunningCluster> {
  const addresses: Record<string, string> = {};
  for (const host of commands.keys()) addresses[`${host}:9001`] = `127.0.0.1:${await freePort()}`;
  const ports: string[] = [];
  const programs: Program[] = [];
  const start = async (host: string, args: readonly string[]): Promise<string> => {
    const http = `127.0.0.1:${await freePort()}`;
    const own = {
      ...addresses,
      ...paths,
      '0.0.0.0:8080': http,
      '0.0.0.0:9001': addresses[`${host}:9001`] ?? `127.0.0.1:${await freePort()}`,
    };
    const data = mkdtempSync(join(root, 'data-'));
    // The root of an ext4 volume is not empty.
    mkdirSync(join(data, 'lost+found'));
    const local = args.map((arg) =>
      Object.entries(own).reduce(
        (text, [from, to]) => text.replaceAll(from, to),
        arg.replace(/(?<=^|=)\/data$/, data),
      ),
    );
    programs.push(new Program([process.execPath, PROGRAM, ...local], { env }));
    return http;
  };
  for (const [host, args] of commands) ports.push(await start(host, args));
  const servers = Object.values(addresses).join();
  const status = async () => (await quorateInProcess(['status', '-s', servers, ...tls])).stdout;
  const patient = { timeout: 90_000, interval: 500 };
  await expect.poll(status, patient).toMatch(/^OK: .*3 of 3 voters(.* key \w{16}){3}/s);
  // A cluster without databases makes no backup.
  await quorateInProcess(['shell', '-s', servers, ...tls, 'app', 'create table t (x)']);
  await expect.poll(status, patient).toContain('newest backup: ');
  return { ports, programs, status, start };
}

async function bucket(): Promise<Record<string, string>> {
  const s3 = await S3Server.start();
  onTestFinished(() => s3.close());
  return { ...s3.env, BACKUP_TO: 's3://bucket/quorate' };
}

const tlsIn = (secrets: string) => [
  '-c',
  `${secrets}/cluster.crt`,
  '-k',
  `${secrets}/cluster.key`,
  '--ca',
  `${secrets}/ca.crt`,
];

/** Runs a health check of Compose with only Node on its PATH, since the image has neither wget nor curl. */
function healthCheckExitCode(
  [form, program, ...args]: readonly string[],
  http: string,
): number | null {
  expect(form).toBe('CMD');
  const bin = mkdtempSync(join(root, 'bin-'));
  symlinkSync(process.execPath, join(bin, 'node'));
  const local = args.map((arg) => arg.replace('127.0.0.1:8080', http));
  return spawnSync(program, local, { env: { PATH: bin }, timeout: 30_000 }).status;
}

it('the nodes of the compose file form a cluster, and pass their health check', async () => {
  const { services } = parse(example('compose/compose.yaml'), { merge: true }) as {
    services: Record<string, { command: string; image?: string; healthcheck: { test: string[] } }>;
  };
  // Parallel builds of one tag fail.
  expect(Object.values(services).flatMap(({ image }) => image ?? [])).toEqual([]);
  const commands = Object.entries(services).map(
    ([name, { command }]) => [name, command.split(' ')] as const,
  );
  const secrets = secretsOf('compose/README.md');
  const paths = { '/run/secrets': `${secrets}/secrets`, '/backups': secrets };
  const { ports } = await startCluster(new Map(commands), paths);
  for (const [i, { healthcheck }] of Object.values(services).entries()) {
    const exitCode = () => healthCheckExitCode(healthcheck.test, ports[i]);
    await expect.poll(exitCode, { timeout: 20_000 }).toBe(0);
  }
  // An HTTP error must fail the check too.
  expect(healthCheckExitCode(services.n1.healthcheck.test, `${ports[0]}/missing`)).toBe(1);
});

it('the pods of Kubernetes form a cluster with certificates and a replica, answer the probes, and rotate the certificate', async () => {
  const secrets = secretsOf('kubernetes/README.md');
  const documents = ['quorate', 'replicas'].flatMap((name) =>
    parseAllDocuments(example(`kubernetes/${name}.yaml`)),
  );
  expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
  const objects = documents.map((document) => document.toJS());
  const certificate = new X509Certificate(readFileSync(join(secrets, 'cluster.crt')));
  for (const { kind, metadata } of objects) {
    if (kind === 'Service') expect(certificate.checkHost(metadata.name)).toBe(metadata.name);
  }
  const { spec } = objects.find(({ kind }) => kind === 'StatefulSet');
  const [container] = spec.template.spec.containers;
  expect(container.command).toBeUndefined();
  expect(container.args).toContain('--bind=0.0.0.0:9001');
  expect(spec.updateStrategy.type).toBe('OnDelete');
  const env = await bucket();
  const commands = Array.from({ length: spec.replicas }, (_, index) => {
    const fields: typeof env = {
      'metadata.name': `quorate-${index}`,
      'metadata.namespace': 'default',
    };
    const variables = { ...env };
    for (const { name, value, valueFrom } of container.env)
      variables[name] = value ?? fields[valueFrom.fieldRef.fieldPath];
    const args = (container.args as string[]).map((arg) =>
      arg.replace(/\$\((\w+)\)/g, (_text, name) => variables[name]),
    );
    return [`quorate-${index}.quorate`, args] as const;
  });
  const options = { env, tls: tlsIn(secrets) };
  const { ports, programs, status, start } = await startCluster(
    new Map(commands),
    { '/secret/': `${secrets}/` },
    options,
  );
  const { template } = objects.find(({ kind }) => kind === 'Deployment').spec;
  expect(template.metadata.labels).not.toMatchObject(spec.selector.matchLabels);
  const [replica] = template.spec.containers;
  expect(replica.command).toBeUndefined();
  const replicaHttp = await start('replica', replica.args);
  await expect
    .poll(status, { timeout: 60_000, interval: 500 })
    .toMatch(/^OK: .* (following|slow) +0$/ms);
  const requests = [{ type: 'execute', stmt: { sql: 'select 1' } }, { type: 'close' }];
  expect(await pipeline(replicaHttp, 'quorate-replicas', secrets, { requests })).toMatchObject({
    results: [{ type: 'ok' }, { type: 'ok' }],
  });
  const pods = [
    ...ports.map((http) => ({ ...container, http })),
    { ...replica, http: replicaHttp },
  ];
  for (const { startupProbe, livenessProbe, readinessProbe, http } of pods) {
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe]) {
      expect(httpGet.scheme).toBe('HTTPS');
      await expect
        .poll(() => answer(`https://${http}${httpGet.path}`), { timeout: 20_000 })
        .toBe(200);
    }
  }
  // Each pod answers under the Service's name, and sends the rest of a stream to its own.
  for (const [index, http] of ports.entries()) {
    const pod = `quorate-${index}.${spec.serviceName}.default.svc`;
    const { baton, base_url } = await pipeline(http, 'quorate-http.default.svc', secrets, {
      requests: [],
    });
    expect(base_url).toBe(`https://${pod}:8080/app/`);
    const rest = await pipeline(http, pod, secrets, { baton, requests: [{ type: 'close' }] });
    expect(rest).toMatchObject({ results: [{ type: 'ok' }] });
  }
  // The new certificate has the same subject as the old one.
  const next = secretsOf('kubernetes/README.md');
  const read = (folder: string, name: string) => readFileSync(join(folder, name), 'utf8');
  const steps = [
    { 'ca.crt': read(secrets, 'ca.crt') + read(next, 'ca.crt') },
    { 'cluster.crt': read(next, 'cluster.crt'), 'cluster.key': read(next, 'cluster.key') },
    { 'ca.crt': read(next, 'ca.crt') },
  ];
  const reloads = () => programs.map(({ stderr }) => stderr.split('were reloaded').length - 1);
  for (const [i, files] of steps.entries()) {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(secrets, name), text);
    await expect.poll(() => Math.min(...reloads()), { timeout: 60_000 }).toBeGreaterThan(i);
    await expect.poll(status, { timeout: 60_000 }).toMatch(/^OK: .*3 of 3 voters/);
  }
});

it('the systemd unit forms a cluster on three hosts', async () => {
  const secrets = secretsOf('kubernetes/README.md');
  const unit = example('systemd/quorate.service').replaceAll('\\\n', '');
  const [, line] = /^ExecStart=\S+ (.*)$/m.exec(unit) ?? [];
  expect(line).toContain('--bind 0.0.0.0:9001');
  const env = await bucket();
  const variables = {
    ...env,
    STATE_DIRECTORY: '/data',
    CREDENTIALS_DIRECTORY: secrets,
  } as typeof env;
  const command = line.replace(/\$\{(\w+)\}/g, (_text, name) => variables[name]);
  const commands = ['n1', 'n2', 'n3'].map(
    (host) => [host, command.replace('%H', host).split(/ +/)] as const,
  );
  await startCluster(new Map(commands), { '/etc/quorate': secrets }, { env, tls: tlsIn(secrets) });
});

it('the certificate of the manual has the names under which HTTP clients reach the hosts', () => {
  const secrets = secretsOf('../docs/operate/tls.md');
  const certificate = new X509Certificate(readFileSync(join(secrets, 'cluster.crt')));
  for (const host of ['n1', 'n2', 'n3', 'localhost'])
    expect(certificate.checkHost(host)).toBe(host);
  expect(certificate.checkIP('127.0.0.1')).toBe('127.0.0.1');
});

/** Sends a request as a libSQL client does: with a token, and checking that the certificate has `servername`. */
function pipeline(
  address: string,
  servername: string,
  secrets: string,
  body: object,
): Promise<Record<string, unknown>> {
  const [ca, token] = ['ca.crt', 'tokens'].map((name) => readFileSync(join(secrets, name), 'utf8'));
  const options = {
    method: 'POST',
    ca,
    servername,
    agent: false,
    headers: { authorization: `Bearer ${token.trim()}` },
  };
  return new Promise((resolve, reject) => {
    request(`https://${address}/app/v2/pipeline`, options, (response) =>
      resolve(json(response) as Promise<Record<string, unknown>>),
    )
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

/** As the kubelet asks: without a certificate, and without looking at that of the server. */
function answer(url: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request(url, { rejectUnauthorized: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    })
      .on('error', reject)
      .end();
  });
}
