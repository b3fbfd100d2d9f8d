import process from 'node:process';

const EVERY_MS = 500;

/** The status table. It is redrawn in place on a terminal, and otherwise printed as one line per second. */
export class Screen {
  #stage;
  #timer;
  #lines = 0;
  #looks = 0;
  #stopped = false;
  #schema;

  /** @param {{ instances: import('./instance.mjs').Instance[], load: import('./load.mjs').Load | undefined }} stage */
  constructor(stage) {
    this.#stage = stage;
    this.#lookLater();
  }

  /** Prints a permanent line above the table. */
  say(text) {
    this.#clear();
    console.log(text);
  }

  stop() {
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#clear();
  }

  /** Waits between two looks, so that they do not pile up on a slow instance. */
  #lookLater() {
    this.#timer = setTimeout(() => void this.#look(), EVERY_MS);
  }

  async #look() {
    const instance = this.#stage.instances.find(({ up }) => up);
    if (instance !== undefined) {
      try {
        const response = await fetch(`${instance.url}/schema`);
        if (response.ok) [this.#schema] = await response.json();
      } catch {
        // The table shows what was last known; the load counts what fails.
      }
    }
    if (this.#stopped) return;
    this.#looks++;
    if (process.stdout.isTTY) this.#draw(this.#rows());
    else if (this.#looks % 2 === 0) console.log(this.#line());
    this.#lookLater();
  }

  #rows() {
    const { instances, load } = this.#stage;
    const schema = this.#schema;
    const pending = schema?.pending.map(({ name, kind, blockedBy }) => {
      const waits = blockedBy.length > 0 ? ` waits for ${blockedBy.join(', ')}` : '';
      return `  next: ${name} (${kind})${waits}`;
    });
    return [
      '',
      '  instance  release  state',
      ...instances.map(
        ({ name, release, state }) => `  ${name.padEnd(9)} ${release.padEnd(8)} ${state}`,
      ),
      `  schema version ${schema?.version ?? '-'}, floor ${floorOf(schema)}`,
      ...(pending ?? []),
      `  requests ${load?.requests ?? 0}, failed ${load?.failed ?? 0}, slowest ${Math.round(load?.slowestMs ?? 0)} ms`,
    ];
  }

  #line() {
    const { instances, load } = this.#stage;
    const releases = instances.map(({ release, up }) => (up ? release : `(${release})`)).join(' ');
    const { version = '-' } = this.#schema ?? {};
    return `  ${releases} | schema ${version}, floor ${floorOf(this.#schema)} | requests ${load?.requests ?? 0}, failed ${load?.failed ?? 0}`;
  }

  #draw(rows) {
    this.#clear();
    process.stdout.write(`${rows.join('\n')}\n`);
    this.#lines = rows.length;
  }

  #clear() {
    if (this.#lines > 0) process.stdout.write(`\x1b[${this.#lines}A\x1b[0J`);
    this.#lines = 0;
  }
}

/** Returns the floor: the newest applied migration that an instance must know in order to run. */
function floorOf(schema) {
  const breaking = schema?.applied.filter(({ kind }) => kind === 'contract' || kind === 'breaking');
  return breaking?.at(-1)?.name ?? '-';
}
