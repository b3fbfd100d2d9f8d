import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { actual } from './actual.ts';
import { type Api, type Application, install, NODE } from './application.ts';
import { startCluster } from './application-cluster.ts';
import { directus } from './directus.ts';
import { n8n } from './n8n.ts';
import { nextjs } from './nextjs.ts';
import { strapi } from './strapi.ts';

/*
 * Large applications from npm, set up by the manual's recipes. Each does its first start, and then serves from two
 * instances while three leaders are killed and all nodes are restarted. `-t Directus` runs one of them.
 */

const APPLICATIONS = [actual, directus, n8n, nextjs, strapi];
const START_MS = 900_000;
const KILLS = 3;
/** What Quorate's errors say if an outcome is unknown, or a call was neither answered nor repeated. */
const NOT_RECOVERED = /may or may not have been|may still have taken effect|no result within/;

/** One instance of the application, and a user who creates one item after another through it. */
class Instance {
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  readonly url: string;
  readonly program: Program;

  constructor(port: number, program: Program) {
    this.url = `http://127.0.0.1:${port}`;
    this.program = program;
  }

  get log(): string {
    return this.program.stdout + this.program.stderr;
  }

  async ready({ readyPath }: Application): Promise<void> {
    let hasEnded = false;
    void this.program.finish(2 ** 31 - 1).then(() => {
      hasEnded = true;
    });
    const answers = () =>
      fetch(this.url + readyPath).then(
        ({ ok }) => ok,
        () => false,
      );
    await expect
      .poll(async () => hasEnded || (await answers()), { timeout: START_MS, interval: 500 })
      .toBe(true);
    expect(hasEnded).toBe(false);
  }

  async use(api: Api, isOver: () => boolean): Promise<void> {
    for (let number = 0; !isOver(); number++) {
      const name = `item ${number} of ${this.program.pid}`;
      const response = await api.create(this.url, name);
      const body = await response.text();
      if (response.ok) this.acknowledged.push(name);
      else this.failures.push(`${response.status} ${body}`);
    }
  }
}

test.each(APPLICATIONS)('$name survives failovers without a restart', async (application) => {
  const root = mkdtempSync(join(tmpdir(), 'quorate-application-'));
  const { cluster, access, environment } = await startCluster(
    root,
    APPLICATIONS.indexOf(application),
  );
  const instances: Instance[] = [];
  onTestFailed(() => {
    for (const { log } of instances) console.error(log.slice(-6_000));
  });
  onTestFinished(async () => {
    await Program.killAll();
    await cluster.stop();
    rmSync(root, { recursive: true });
  });
  const cwd = await install(application, access);
  const shared = { servers: cluster.servers, directory: root };
  const run = (args: readonly string[], port: number): Program => {
    const home = join(root, `home-${port}`);
    mkdirSync(home);
    return new Program([...NODE, ...args], {
      cwd,
      env: {
        NODE_ENV: 'production',
        HOME: home,
        ...environment,
        ...application.environment(port, shared),
      },
    });
  };
  if (application.bootstrap !== undefined) {
    const { code, stdout, stderr } = await run(application.bootstrap, await freePort()).finish(
      START_MS,
    );
    expect(code, stdout + stderr).toBe(0);
  }
  const startInstance = async (): Promise<Instance> => {
    const port = await freePort();
    const instance = new Instance(port, run(application.start, port));
    instances.push(instance);
    await instance.ready(application);
    return instance;
  };
  const api = await application.setUp((await startInstance()).url);
  await startInstance();

  let isOver = false;
  const bothServe = async (): Promise<void> => {
    const before = instances.map(({ acknowledged }) => acknowledged.length);
    const serves = ({ acknowledged }: Instance, i: number) => acknowledged.length >= before[i] + 3;
    await expect.poll(() => instances.every(serves)).toBe(true);
  };
  const faults = async (): Promise<void> => {
    await bothServe();
    expect(instances.flatMap(({ failures }) => failures)).toEqual([]);
    for (let kills = 0; kills < KILLS; kills++) {
      await cluster.killLeader();
      await bothServe();
    }
    await cluster.restartOneByOne();
    await bothServe();
  };
  await Promise.all([
    ...instances.map((instance) => instance.use(api, () => isOver)),
    faults().finally(() => {
      isOver = true;
    }),
  ]);

  const acknowledged = instances.flatMap((instance) => instance.acknowledged);
  const failures = instances.flatMap((instance) => instance.failures);
  console.log(
    `${application.name}: ${acknowledged.length} requests succeeded, ${failures.length} failed`,
    failures,
  );
  for (const { url, log, failures: own } of instances) {
    expect((await api.list(url)).sort()).toEqual([...acknowledged].sort());
    expect(log + own.join()).not.toMatch(NOT_RECOVERED);
    expect(log).not.toContain('refused a connection to');
    // A user has one request at a time, so a change of leader rolls back at most one transaction. Three restarts count too.
    expect(own.length).toBeLessThanOrEqual(KILLS + 3);
  }
});
