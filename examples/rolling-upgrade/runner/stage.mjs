import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { freePorts } from '../../free-ports.mjs';
import { Instance } from './instance.mjs';
import { Load } from './load.mjs';
import { Screen } from './screen.mjs';

const NOTEWORTHY = new Set(['committed', 'blocked', 'failed', 'stuck', 'fenced', 'turned away']);

/**
 * Three instances on this host, the load generator and the display. Everything is cleaned up, however the scenario ends.
 * `pauses` are in seconds, and are shorter with --short.
 */
export class Stage {
  /** @type {Instance[]} */
  instances = [];
  /** @type {Load | undefined} */
  load;
  screen = new Screen(this);
  short = process.argv.includes('--short');
  #root = mkdtempSync(join(tmpdir(), 'quorate-example-'));
  #told = new Set();

  static async play(story) {
    const stage = new Stage();
    const clean = () => stage.#clean();
    process.on('SIGINT', () => void clean().finally(() => process.exit(130)));
    process.on('SIGTERM', () => void clean().finally(() => process.exit(143)));
    try {
      await stage.#open();
      await story(stage);
      await stage.#close();
    } catch (error) {
      stage.screen.say(`the scenario ended early: ${error.stack}`);
      process.exitCode = 1;
    } finally {
      await clean();
    }
    process.exit();
  }

  say(text) {
    this.screen.say(`\n${text}`);
  }

  pause(seconds) {
    return new Promise((resolve) => setTimeout(resolve, seconds * (this.short ? 150 : 1000)));
  }

  /** Stops an instance gracefully, and restarts it with another release. */
  async upgrade(instance, version) {
    this.say(`${instance.name}: ${instance.release} -> ${version}`);
    await instance.stop();
    await instance.start(version);
    await this.pause(3);
  }

  /** Returns the pending migrations, as a serving instance sees them. */
  async status() {
    const instance = this.instances.find(({ up }) => up);
    const [status] = await (await fetch(`${instance?.url}/schema`)).json();
    return status;
  }

  /** Waits until the migration status meets a condition. */
  async until(what, reached) {
    const deadline = performance.now() + 30_000;
    while (!reached(await this.status())) {
      if (performance.now() > deadline) throw new Error(`waited in vain: ${what}`);
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }

  async #open() {
    const ports = await freePorts(6);
    // Sorted, so that c1 creates the cluster and is its first leader.
    const peers = ports
      .slice(0, 3)
      .map((port) => `127.0.0.1:${port}`)
      .sort();
    for (let i = 0; i < 3; i++) {
      const instance = new Instance({
        name: `c${i + 1}`,
        dir: join(this.#root, String(i + 1)),
        address: peers[i],
        port: ports[3 + i],
        peers,
        onEvent: (of, event) => this.#hear(of, event),
      });
      this.instances.push(instance);
    }
    await Promise.all(this.instances.map((instance) => instance.start('v1')));
    this.say('three instances of v1 serve; the load begins');
    // A test may get a tenth of the CPU time. So its load must not pile up, and only a wrong, refused or hanging response fails.
    const rate = this.short
      ? { perSecond: 8, deadlineMs: 60_000, visitorsMax: 2 }
      : { perSecond: 25, deadlineMs: 1000 };
    this.load = new Load(this.instances, rate, (failure) =>
      this.screen.say(`  FAILED: ${failure}`),
    );
    await this.pause(4);
  }

  async #close() {
    await this.pause(2);
    await this.load?.stop();
    this.screen.stop();
    const { requests = 0, failed = 0, slowestMs = 0 } = this.load ?? {};
    console.log(
      `\n${requests} requests, ${failed} failed, the slowest took ${Math.round(slowestMs)} ms`,
    );
    if (failed > 0) process.exitCode = 1;
  }

  /** An instance reports repeatedly what blocks it, so print each message only once. */
  #hear(instance, { kind, name = '', text = '' }) {
    if (!NOTEWORTHY.has(kind)) return;
    const line = `  ${instance.name} (${instance.release}): ${kind} ${name}${text === '' ? '' : `\n      ${text}`}`;
    if (this.#told.has(line)) return;
    this.#told.add(line);
    this.screen.say(line);
  }

  async #clean() {
    this.screen.stop();
    await Promise.all(this.instances.map((instance) => instance.kill()));
    rmSync(this.#root, { recursive: true, force: true });
  }
}
