import type { ParseArgsConfig } from 'node:util';
import {
  assert,
  FLAG_TERMS,
  parseAddress,
  QuorateError,
  type Terms,
} from '../common/base/index.ts';
import { invalidQuantity, parseQuantity, type Quantity } from './quantity.ts';

/**
 * Maps each option, as the help shows it (`-s, --servers HOST:PORT,…`), to its explanation. An option without a value
 * is a switch. If a user repeats an option, the last value wins, unless its help form ends in ` …`: then all are kept.
 * An option with an empty explanation is hidden from the help, and is mentioned only in messages that call for it.
 * A duration or size is declared with a `Quantity` in place of its explanation.
 */
export type Options = Readonly<Record<string, string | Quantity>>;

/** Address of `quorate start` without options, and of commands without --servers. */
export const DEFAULT_ADDRESS = '127.0.0.1:9001';

const OPTION = /^(?:-(?<short>\w), )?--(?<name>[\w-]+)(?<value> .+)?$/;

/** Wrong use of the command line. Shown without a stack; exit code 2. */
export class UsageError extends QuorateError {
  constructor(message: string) {
    super('USAGE', message);
  }
}

/** Converts the options, plus --help and --help-all, to the configuration for Node's `parseArgs`. */
export function parseConfig(options: Options): NonNullable<ParseArgsConfig['options']> {
  const config: ReturnType<typeof parseConfig> = {
    help: { type: 'boolean', short: 'h' },
    'help-all': { type: 'boolean' },
  };
  for (const option of Object.keys(options)) {
    const { name = '', short, value } = OPTION.exec(option)?.groups ?? {};
    const type = value === undefined ? 'boolean' : 'string';
    const multiple = value?.endsWith(' …') === true;
    config[name] = short === undefined ? { type, multiple } : { type, multiple, short };
  }
  return config;
}

type Values = Readonly<Record<string, unknown>>;

/**
 * The options and positional arguments of a command line. Methods return undefined for an option that was not given,
 * and throw UsageError for a wrong value.
 */
export class CommandInput {
  readonly #values: Values;
  readonly #options: Options;
  readonly positionals: readonly string[];
  /** Names options in errors, since the values may come from variables. */
  readonly terms: Terms;

  constructor(
    values: Values,
    positionals: readonly string[] = [],
    options: Options = {},
    terms: Terms = FLAG_TERMS,
  ) {
    this.terms = terms;
    this.#values = values;
    this.#options = options;
    this.positionals = positionals;
  }

  /** Returns a copy of this parsed command line in which the options in `values` are replaced. */
  with(values: Values): CommandInput {
    return new CommandInput(
      { ...this.#values, ...values },
      this.positionals,
      this.#options,
      this.terms,
    );
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  /** Whether the command has this option. */
  accepts(name: string): boolean {
    return name in parseConfig(this.#options);
  }

  /** Throws UsageError if any of `options` was given. `condition` says when they apply, as in "with --purge". */
  refuse(options: Options, condition: string): void {
    const name = Object.keys(parseConfig(options)).find((each) => this.has(each));
    if (name !== undefined)
      throw new UsageError(`${this.#nameOf(name)} can only be used ${condition}`);
  }

  text(name: string): string | undefined {
    const value = this.#values[name];
    return typeof value === 'string' ? value : undefined;
  }

  /** Returns those of some options that were given, as words for another command. */
  words(names: readonly string[]): string[] {
    return names.flatMap((name) => this.parsed(name, (value) => [`--${name}`, value]) ?? []);
  }

  /** Returns all values of an option that may be repeated. */
  list(name: string): readonly string[] | undefined {
    const value = this.#values[name];
    return Array.isArray(value) ? value : undefined;
  }

  required(name: string): string {
    const value = this.text(name);
    if (value === undefined || value === '')
      throw new UsageError(`${this.#nameOf(name)} is required`);
    return value;
  }

  /** Parses an option's value with `parse`, which also receives the option's name for its error messages. */
  parsed<T>(name: string, parse: (text: string, option: string) => T): T | undefined {
    const text = this.text(name);
    return text === undefined ? undefined : parse(text, this.#nameOf(name));
  }

  choice<T extends string>(name: string, allowed: readonly T[]): T | undefined {
    return this.parsed(name, (text, option) => {
      const found = allowed.find((candidate) => candidate === text);
      if (found !== undefined) return found;
      throw new UsageError(`${option} must be one of ${allowed.join(', ')}, not "${text}"`);
    });
  }

  number(name: string, lowest: number, highest: number): number | undefined {
    return this.parsed(name, (text, option) => {
      const value = Number(text);
      if (/^[0-9]+$/.test(text) && value >= lowest && value <= highest) return value;
      const wanted = `a whole number from ${lowest} to ${highest}`;
      throw new UsageError(`${option} must be ${wanted}, not "${text}"`);
    });
  }

  /** Returns an option that is declared as a `Quantity`: a duration in milliseconds, or a size in bytes. */
  quantity(name: string): number | undefined {
    return this.parsed(name, (text, option) => {
      const [, declared] =
        Object.entries(this.#options).find(([key]) => OPTION.exec(key)?.groups?.name === name) ??
        [];
      assert(typeof declared === 'object', `${option} must be declared as a duration or size`);
      const value = parseQuantity(declared, text);
      if (value === undefined) throw new UsageError(invalidQuantity(declared, option, text));
      return value;
    });
  }

  /** Returns the positional arguments. Throws UsageError with the message `advice` unless there are `count`. */
  exactArguments(count: number, advice: string): readonly string[] {
    if (this.positionals.length !== count) throw new UsageError(advice);
    return this.positionals;
  }

  #nameOf(name: string): string {
    return this.terms.setting(`--${name}`);
  }

  checkMaxArguments(count: number): void {
    const extra = this.positionals[count];
    if (extra === undefined) return;
    const hint = /:\d+$/.test(extra) ? '; to name a server, use -s HOST:PORT' : '';
    throw new UsageError(`unexpected argument "${extra}"${hint}`);
  }
}

/** Parses a comma-separated list of HOST:PORT addresses. Ignores extra commas, which scripts often leave. */
export function addressList(text: string, name: string): string[] {
  const parts = text.split(',').map((part) => part.trim());
  const addresses = parts.filter((part) => part !== '');
  if (addresses.length === 0) checkAddress(text, name);
  for (const address of addresses) checkAddress(address, name);
  return addresses;
}

/** Throws UsageError unless the text is HOST:PORT. */
export function checkAddress(address: string, name: string): string {
  if (portOf(address) >= 1) return address;
  throw new UsageError(`${name} must be HOST:PORT with a port from 1 to 65535, not "${address}"`);
}

/** Returns the port of an address; 0 if the address is invalid or lets the system choose the port. */
function portOf(address: string): number {
  try {
    return parseAddress(address).port;
  } catch {
    return 0;
  }
}

/** Reads a node id: a decimal number, or hexadecimal with 0x. */
export function parseId(text: string, name: string): bigint {
  if (/^(0x[0-9a-f]+|[0-9]+)$/i.test(text)) {
    const id = BigInt(text);
    if (id > 0n && id < 1n << 64n) return id;
  }
  throw new UsageError(`${name} must be a number from 1 to 2^64−1, not "${text}"`);
}
