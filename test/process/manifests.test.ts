import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { freePort } from '../interop/processes.ts';
import { PROGRAM, Program } from './program.ts';

/* The commands of the manifests in examples/, as plain processes on this computer: names and ports are replaced, nothing else. */

const EXAMPLES = fileURLToPath(new URL('../../examples', import.meta.url));
const root = mkdtempSync(join(tmpdir(), 'quorate-manifests-'));
symlinkSync(PROGRAM, join(root, 'quorate'));
const env = { PATH: `${root}:${process.env.PATH}` };

afterEach(() => Program.killAll());
afterAll(() => rmSync(root, { recursive: true, force: true }));

interface Place {
  readonly name: string;
  readonly address: string;
  readonly http: string;
  readonly data: string;
}

async function places(names: readonly string[]): Promise<readonly Place[]> {
  const found: Place[] = [];
  for (const name of names) {
    const address = `127.0.0.1:${await freePort()}`;
    const http = `127.0.0.1:${await freePort()}`;
    found.push({ name, address, http, data: mkdtempSync(join(root, 'data-')) });
  }
  return found;
}

/** What the command of one node says, for this computer. */
function local(command: string, own: Place, all: readonly Place[]): string {
  const text = command.replace('0.0.0.0:8080', own.http).replace('/data', own.data);
  return all.reduce((rest, { name, address }) => rest.replaceAll(`${name}:9001`, address), text);
}

it('the nodes of the compose file form a cluster, and are ready', async () => {
  const { services } = parse(readFileSync(`${EXAMPLES}/compose/compose.yaml`, 'utf8'), {
    merge: true,
  }) as { services: Record<string, { command: string }> };
  const all = await places(Object.keys(services));
  for (const own of all) {
    const command = services[own.name]?.command.replace(/\$\{START:-auto\}/, 'bootstrap') ?? '';
    const shell = ['sh', '-c', `exec quorate ${local(command, own, all)}`];
    await new Program(shell, { env }).says('serves', 60_000);
  }
  expect(all.length).toBe(3);
  for (const { http } of all) {
    const ready = async () => (await fetch(`http://${http}/readyz`)).status;
    await expect.poll(ready, { timeout: 20_000 }).toBe(200);
  }
});

it('the pods of Kubernetes form a cluster with certificates, and answer the probes', async () => {
  const secret = mkdtempSync(join(root, 'secret-'));
  const readme = readFileSync(`${EXAMPLES}/kubernetes/README.md`, 'utf8');
  const making = /openssl req [\s\S]*? > tokens/.exec(readme)?.[0] ?? '';
  execFileSync('sh', ['-c', making], { cwd: secret, stdio: 'ignore' });
  const documents = parseAllDocuments(readFileSync(`${EXAMPLES}/kubernetes/quorate.yaml`, 'utf8'));
  expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
  const set = documents
    .map((document) => document.toJS())
    .find(({ kind }) => kind === 'StatefulSet');
  const [container] = set.spec.template.spec.containers;
  // What is in the manifest comes back with each `kubectl apply`.
  const { name, key, optional } = container.env[0].valueFrom.configMapKeyRef;
  const map = new RegExp(`create configmap ${name} --from-literal=${key}=(\\S+)`);
  const [, founder = ''] = map.exec(readme) ?? [];
  expect([founder, optional]).toEqual(['quorate-0', true]);
  const certificate = new X509Certificate(readFileSync(join(secret, 'cluster.crt')));
  for (const { kind, metadata } of documents.map((document) => document.toJS())) {
    if (kind === 'Service') expect(certificate.checkHost(metadata.name)).toBe(metadata.name);
  }
  const names = Array.from({ length: set.spec.replicas }, (_, index) => `quorate-${index}`);
  const all = await places(names.map((name) => `${name}.quorate`));
  const programs = all.map((own, index) => {
    const command = container.args[0].replace('$HOSTNAME.quorate', own.name);
    const text = local(command, own, all).replaceAll('/secret', secret);
    const variables = { HOSTNAME: `${names[index]}`, FOUNDER: founder };
    return new Program([...container.command, text], { env: { ...env, ...variables } });
  });
  for (const program of programs) await program.says('serves', 60_000);
  const probes = [container.livenessProbe, container.readinessProbe];
  for (const { httpGet } of probes) {
    expect(httpGet.scheme).toBe('HTTPS');
    for (const { http } of all) {
      await expect
        .poll(() => answer(`https://${http}${httpGet.path}`), { timeout: 20_000 })
        .toBe(200);
    }
  }
});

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
