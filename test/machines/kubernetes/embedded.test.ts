import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Program } from '../../support/launch/program.js';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { ControlPlane } from '../support/control-plane.ts';
import { builtImage, run } from '../support/image.ts';
import { CHECKOUT, commandsOf } from '../support/manual.ts';
import { Writer } from '../support/writer.ts';

/* Follows examples/kubernetes-embedded/README.md under writes. A directory stands in for the bucket. */

const root = directoryForFile('kubernetes-embedded');
const EXAMPLE = 'examples/kubernetes-embedded';
const commands = (text: string) => commandsOf(`${EXAMPLE}/README.md`, text);
const STATUS = commands('quorate status');
const DEPLOY = commands('for pod in');
const ALL_READY = `kubectl wait statefulset notes --for jsonpath={.status.readyReplicas}=3 --timeout 5m`;
const HEALTHY = '3 of 3 voters are healthy';
let plane: ControlPlane;
let writer: Writer;

/** Runs a statement in the shell of a pod. `source` has the flags that say where the database is. */
const shell = (source: string, sql: string) =>
  `kubectl exec notes-0 -- node_modules/.bin/quorate shell ${source} notes "${sql}"`;
const query = (sql: string) =>
  plane.run(
    shell('-s notes-0.notes:9001 --cert /secret/cluster.crt --key /secret/cluster.key', sql),
  );
const untilReady = (pod: string) =>
  `until kubectl wait pod ${pod} --for condition=Ready; do sleep 1; done\n${ALL_READY}`;

/** The first release is examples/production, with the package as the image has it. */
function buildFirstRelease(): void {
  const application = `${root}/images/notes:1`;
  cpSync(`${CHECKOUT}/examples/production`, application, { recursive: true });
  mkdirSync(`${application}/node_modules/.bin`, { recursive: true });
  const packages = ['hono', '@hono', 'drizzle-orm'].map((name) => `node_modules/${name}`);
  const quorate = `${builtImage().root}/usr/local/lib/node_modules/quorate`;
  run('cp', '--archive', ...packages, quorate, `${application}/node_modules`);
  run('ln', '--symbolic', '../quorate/bin/quorate.js', `${application}/node_modules/.bin/quorate`);
}

/** Builds a release that has one migration more than the previous one, and puts it into the manifest. */
function buildRelease(release: number, migration: string): void {
  const [previous, next] = [release - 1, release].map((each) => `${root}/images/notes:${each}`);
  mkdirSync(next);
  run('cp', '--archive', '--link', `${previous}/node_modules`, next);
  cpSync(previous, next, {
    recursive: true,
    filter: (path) => path !== `${previous}/node_modules`,
  });
  const journalFile = `${next}/drizzle/meta/_journal.json`;
  const journal = JSON.parse(readFileSync(journalFile, 'utf8'));
  const last = journal.entries.at(-1);
  const tag = `000${last.idx + 1}_release_${release}`;
  journal.entries.push({ ...last, idx: last.idx + 1, when: last.when + 1, tag });
  writeFileSync(journalFile, JSON.stringify(journal));
  writeFileSync(`${next}/drizzle/${tag}.sql`, migration);
  useRelease(release);
}

function useRelease(release: number): void {
  const manifest = readFileSync(`${CHECKOUT}/${EXAMPLE}/notes.yaml`, 'utf8');
  writeFileSync(
    `${root}/notes.yaml`,
    manifest.replace('image: notes:1', `image: notes:${release}`),
  );
}

beforeAll(async () => {
  buildFirstRelease();
  useRelease(1);
  plane = await ControlPlane.start(root);
});

afterAll(() => Program.killAll());

test('the manifest gets its pods under Pod Security "restricted", and they form an encrypted cluster', async () => {
  await plane.run(commands('kubectl create secret').replace('s3://BUCKET', '/backups'));
  expect(await plane.run(STATUS)).toMatch(/3 of 3 voters are healthy(.* key \w{16}){3}/s);
  writer = await Writer.start(plane, 'notes');
});

test('a release with a new column replaces every pod, and no request fails', async () => {
  const before = await plane.podIds();
  buildRelease(2, 'ALTER TABLE note ADD author text;');
  await plane.run(`${DEPLOY}\n${untilReady('notes-0')}`);
  expect((await plane.podIds()).filter((id) => before.includes(id))).toEqual([]);
  expect(await query("SELECT name FROM pragma_table_info('note')")).toContain('author');
  expect(await writer.newFailures()).toEqual([]);
});

test('a deleted pod returns, and until then the disruption budget protects the others', async () => {
  const output = await plane.run(`kubectl delete pod notes-2 &
    kubectl wait pdb notes --for jsonpath={.status.disruptionsAllowed}=0
    wait $!
    ${untilReady('notes-2')}
    ${STATUS}`);
  expect(output).toContain(HEALTHY);
  expect(await writer.newFailures()).toEqual([]);
});

test('a pod that loses its volume is ready only once it votes again', async () => {
  const volume = () =>
    plane.run('kubectl get pvc data-notes-1 --output jsonpath={.spec.volumeName}');
  const before = await volume();
  const output = await plane.run(`${commands('delete pvc')}\n${untilReady('notes-1')}\n${STATUS}`);
  expect(output).toContain(HEALTHY);
  expect(await volume()).not.toBe(before);
  expect(await writer.newFailures()).toEqual([]);
});

test('a release with a breaking migration completes by itself, after a pause', async () => {
  buildRelease(3, "UPDATE note SET author = 'unknown';");
  await plane.run(`${DEPLOY}\n${untilReady('notes-0')}`);
  expect(await query("SELECT author FROM note WHERE id = '1'")).toContain('unknown');
  expect(new Set(await writer.newFailures())).toEqual(new Set(['no pod is ready']));
});

test('a release whose migration fails stops at its first pod, and can be rolled back', async () => {
  const before = await plane.podIds();
  buildRelease(4, 'CREATE UNIQUE INDEX one_note ON note (author);');
  await plane.run(`(${DEPLOY}) & loop=$!
    until grep -q 'UNIQUE constraint failed: note.author' notes-2.log; do sleep 1; done
    sleep 5
    kill $loop`);
  useRelease(3);
  const rollBack = commands('kubectl delete pod notes-2');
  expect(await plane.run(`${rollBack}\n${untilReady('notes-2')}\n${STATUS}`)).toContain(HEALTHY);
  expect((await plane.podIds()).slice(0, 2)).toEqual(before.slice(0, 2));
  expect(await writer.newFailures()).toEqual([]);
});

test('no acknowledged write is lost, and the backups have them all', async () => {
  const { acknowledged, lost } = await writer.stop();
  expect(lost).toEqual([]);
  const backups = '--backup /backups/notes --backup-key-file /secret/backup.key';
  const sql = `SELECT 'all ' || count(*) FROM note`;
  await plane.run(`until ${shell(backups, sql)} | grep -w 'all ${acknowledged}'; do sleep 2; done`);
});
