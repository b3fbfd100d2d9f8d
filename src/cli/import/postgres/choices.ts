import { type CommandInput, UsageError } from '../../../settings/index.ts';
import {
  type Format,
  parseStores,
  parseTimeZone,
  parseTool,
  type Settings,
  TOOLS,
  type Tool,
} from '../values/index.ts';
import { KINDS } from './column-types.ts';
import type { Findings } from './findings.ts';

/** What the user has decided with --for, --time-zone, --store and --omit. */
export class Choices implements Settings {
  readonly tool: Tool;
  readonly timeZone: string | undefined;
  readonly #stores: ReadonlyMap<string, Format>;
  readonly #omitted: readonly string[];
  /** The options that have matched nothing so far, as they were typed. */
  readonly #unused: Set<string>;

  constructor(input: CommandInput) {
    const tool = input.parsed('for', parseTool);
    if (tool === undefined) {
      throw new UsageError(
        `each tool stores times in its own way, so name yours with --for ${TOOLS.join('|')}`,
      );
    }
    this.tool = tool;
    this.timeZone = input.parsed('time-zone', parseTimeZone);
    this.#stores = parseStores(input.list('store'));
    this.#omitted = input.list('omit') ?? [];
    // A well-known type is no misspelling, even if no column has it.
    const stored = [...this.#stores.keys()].filter((what) => !KINDS.has(what));
    this.#unused = new Set([
      ...stored.map((what) => `--store ${what}`),
      ...this.#omitted.map((what) => `--omit ${what}`),
    ]);
  }

  /** Whether --omit has one of the names of a table or column. */
  omits(...names: string[]): boolean {
    for (const name of names) this.#unused.delete(`--omit ${name}`);
    return names.some((name) => this.#omitted.includes(name));
  }

  /** Returns the format for the first of a column's names and types that --store has. */
  formatOf(...names: string[]): Format | undefined {
    for (const name of names) this.#unused.delete(`--store ${name}`);
    return names.map((name) => this.#stores.get(name)).find((format) => format !== undefined);
  }

  /** A misspelt --omit would import what was meant to stay behind. */
  reportUnused(problems: Findings): void {
    for (const option of this.#unused) {
      problems.add(
        'PostgreSQL has no such table, column or type. Names are case-sensitive',
        option,
      );
    }
  }
}
