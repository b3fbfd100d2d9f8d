import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { actual } from './actual.ts';
import { install, NODE } from './application.ts';
import { startCluster } from './application-cluster.ts';
import { mastra } from './mastra.ts';
import { payload } from './payload.ts';

const APPLICATIONS = [actual, mastra, payload];

test.each(APPLICATIONS)(
  'a standby pair of $name keeps every write while its active instance is killed or frozen',
  async (application) => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-standby-'));
    const { cluster, access, environment } = await startCluster(
      directory,
      APPLICATIONS.indexOf(application),
    );
    onTestFinished(async () => {
      await Program.killAll();
      await cluster.stop();
      rmSync(directory, { recursive: true });
    });
    const { servers } = cluster;
    const cwd = await install(application, access);
    const start = async () => {
      const port = await freePort();
      const own = application.environment(port, { servers, directory });
      const env = {
        NODE_ENV: 'production',
        HOME: directory,
        ...environment,
        ...own,
        QUORATE_STANDBY: '1',
      };
      mkdirSync(env.HOME, { recursive: true });
      const url = `http://127.0.0.1:${port}`;
      const serves = () =>
        fetch(url + application.readyPath).then(
          ({ ok }) => ok,
          () => false,
        );
      return { url, serves, program: new Program([...NODE, ...application.start], { cwd, env }) };
    };
    let active = await start();
    await expect.poll(active.serves).toBe(true);
    const api = await application.setUp(active.url);
    const acknowledged: string[] = [];
    for (const signal of ['SIGKILL', 'SIGSTOP', 'SIGTERM'] as const) {
      const standby = await start();
      await standby.program.says('standing by');
      // A new leader is no reason for a takeover.
      await cluster.killLeader();
      expect((await api.create(active.url, signal)).ok).toBe(true);
      acknowledged.push(signal);
      expect(await standby.serves()).toBe(false);

      active.program.signal(signal);
      await expect.poll(standby.serves).toBe(true);
      expect(await api.list(standby.url)).toEqual(acknowledged);
      if (signal === 'SIGSTOP')
        expect(await active.program.stop('SIGCONT')).toMatchObject({ code: 1 });
      expect(active.program.stderr).not.toContain('refused a connection to');
      active = standby;
    }
  },
);
