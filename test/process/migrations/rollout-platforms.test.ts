import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startNode } from 'quorate';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';
import { IS_SEARCH } from '../../support/seeds.ts';
import { type Release, Service } from './rollout/service.ts';

/*
 * Rolls out a harmless, a failing and a breaking release under load, and prints the requests that each has affected. A
 * platform with two probes goes on after `/readyz`, and routes by `/serving`. One with a single probe does both by
 * `/serving`, and the application has the policy that docs/migrations/rollouts.md gives for it.
 */

const PLATFORMS = [
  { nodes: 'remote', probes: 1 },
  { nodes: 'remote', probes: 2 },
  { nodes: 'embedded', probes: 1 },
  { nodes: 'embedded', probes: 2 },
].slice(0, IS_SEARCH ? undefined : 1);

const then = 'exclude';
const ONE_PROBE = { lagging: { waitMs: 1, then } } as const;
const FIRST = { '0001_user': 'create table user (id integer primary key, name text, old text);' };
const HARMLESS = { ...FIRST, '0002_phone': 'alter table user add column phone text;' };
const BREAKING = { ...HARMLESS, '0003_old': 'alter table user drop column old;' };
/** Its first migration would lock the old release out, and only the second one fails. */
const FAILING = { ...BREAKING, '0004_name': 'create unique index user_name on user (name);' };

afterEach(() => Program.killAll());

async function startServer(): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-platform-'));
  const node = await startNode({ dir, address: `127.0.0.1:${await freePort()}` });
  onTestFinished(async () => {
    await node.close();
    rmSync(dir, { recursive: true, force: true });
  });
  return node.address;
}

it.each(PLATFORMS)(
  'rollouts end with $nodes nodes and $probes probes',
  async ({ nodes, probes }) => {
    const servers = nodes === 'remote' ? [await startServer()] : undefined;
    const release = (version: string, files: Release['files']): Release => ({
      version,
      files,
      servers,
      policy: probes === 1 ? ONE_PROBE : undefined,
      add: 'insert into user (id, name) values (?1, ?2)',
      find: 'select name from user where id = ?1',
    });
    const service = await Service.start(release('first', FIRST));
    if (probes === 1) service.probe = '/serving';
    async function rollOut(version: string, files: Release['files']) {
      const before = service.requests;
      const { why } = await service.rollOut(release(version, files));
      if (why === '') await service.serve();
      const failures = service.failures.splice(0);
      console.log(
        `${nodes}, ${probes} probes, ${version}: ${failures.length} of ${service.requests - before} requests failed`,
        ...new Set(failures.map((each) => each.slice(0, 40))),
      );
      return { why, failures };
    }

    expect(await rollOut('harmless', HARMLESS)).toEqual({ why: '', failures: [] });
    expect(await rollOut('failing', FAILING)).toEqual({
      why: expect.stringMatching(/would fail.*UNIQUE constraint/),
      failures: [],
    });
    const { why, failures } = await rollOut('breaking', BREAKING);
    expect(why).toBe('');
    // A request may be refused, but none hangs or gets a wrong answer.
    expect(failures.filter((each) => !/SCHEMA_FENCED|no copy serves/.test(each))).toEqual([]);
    await service.end();
    expect(service.failures).toEqual([]);
  },
);
