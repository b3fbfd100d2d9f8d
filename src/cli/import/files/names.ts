/* Which column each name of a CSV header or key of a JSON file stands for, in a new table and in an existing one. */
import { foldCase, sameName } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import type { TableColumn } from './columns.ts';
import type { FileImport } from './options.ts';

/** A name as a file has it. The export of a join may have the same name twice. */
export interface FileName {
  readonly written: string;
  /** Without spaces around it. An empty name becomes `column1` or the like. */
  readonly base: string;
  /** 1 for the first name like this in its header or object, 2 for the second, and so on. */
  readonly occurrence: number;
}

type Omissions = Pick<FileImport, 'table' | 'omitted'>;

const NUMBER_SUFFIX = /_\d+$/;

function namesFrom(texts: readonly string[], ifEmpty: (index: number) => string): FileName[] {
  const counts = new Map<string, number>();
  return texts.map((written, index) => {
    const given = written.trim();
    const base = given || ifEmpty(index);
    const id = given === '' ? base : written;
    const occurrence = (counts.get(id) ?? 0) + 1;
    counts.set(id, occurrence);
    return { written, base, occurrence };
  });
}

export function headerNames(cells: readonly string[]): FileName[] {
  return namesFrom(cells, (index) => `column${index + 1}`);
}

/** The keys of an object have no fixed position, so an empty one is always `column1`. */
export function keyNames(keys: readonly string[]): FileName[] {
  return namesFrom(keys, () => 'column1');
}

/** Returns a string that two names share only if they stand for the same column. */
export function idOf({ written, base, occurrence }: FileName): string {
  return JSON.stringify([written, base, occurrence]);
}

/** Returns what messages and --omit call a name. */
export function labelOf({ base, occurrence }: FileName): string {
  return occurrence === 1 ? base : `${base}_${occurrence}`;
}

/** Whether a value of --omit is this name, alone or as TABLE.NAME. Case matters, since JSON may have both `e` and `E`. */
function means(what: string, name: string, table: string): boolean {
  return what === name || what === `${table}.${name}`;
}

function isOmitted(name: string, { omitted, table }: Omissions): boolean {
  return omitted.some((what) => means(what, name, table));
}

/** The name of a repeated column stands for all of them. */
function isOmittedName(name: FileName, file: Omissions): boolean {
  return isOmitted(name.base, file) || isOmitted(labelOf(name), file);
}

function omittedColumn(name: FileName): TableColumn {
  return { name: labelOf(name), type: '', isIgnored: true };
}

/** Throws UsageError, because a misspelt --omit would import what was meant to stay behind. */
export function refuseUnusedOmissions(
  { omitted, table }: Omissions,
  names: readonly FileName[],
  columns: readonly TableColumn[],
): void {
  const known = [...names.map(labelOf), ...columns.map(({ name }) => name)];
  const unused = omitted.find((what) => !known.some((name) => means(what, name, table)));
  if (unused === undefined) return;
  throw new UsageError(
    `--omit ${unused} names no column of the file or of the table. Names are case-sensitive`,
  );
}

/** Returns a column for each name. One that SQLite would take for an earlier one gets a number. */
export function newColumnsOf(
  names: readonly FileName[],
  type: string,
  file: Omissions,
): TableColumn[] {
  if (names.length > 0 && names.every((name) => isOmittedName(name, file)))
    throw new UsageError('--omit leaves no column for the new table');
  const taken = new Set<string>();
  return names.map((given) => {
    if (isOmittedName(given, file)) return omittedColumn(given);
    let name = given.base;
    for (let i = 2; taken.has(foldCase(name)) || isOmitted(name, file); i++)
      name = `${given.base}_${i}`;
    taken.add(foldCase(name));
    return { name, type, isIgnored: false };
  });
}

/** People write "First Name" for first_name, and "E-Mail" for email. */
function loose(name: string): string {
  return name
    .normalize()
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}]/gu, '');
}

/**
 * Finds the columns for the names of one file. It undoes the numbering of `newColumnsOf`, so that a table accepts the file
 * that created it. No two names get the same column, since `type` and `_type` in one file are different things.
 */
export class ColumnMatcher {
  readonly #table: readonly TableColumn[];
  readonly #file: Omissions;
  readonly #found = new Map<string, TableColumn | undefined>();
  readonly #owners = new Map<TableColumn, FileName>();

  constructor(table: readonly TableColumn[], file: Omissions) {
    this.#table = table;
    this.#file = file;
  }

  /** Returns undefined if the table has no column for this name, or another name has taken it. */
  columnOf(name: FileName): TableColumn | undefined {
    return this.#found.getOrInsertComputed(idOf(name), () => this.#take(name));
  }

  /**
   * For a name without a column, returns the name to leave out, and the one that it competes with, if any. Leaving out the
   * name of the column itself would leave out both.
   */
  surplusOf(name: FileName): { readonly surplus: FileName; readonly kept?: FileName | undefined } {
    const column = this.#named(name.base);
    const owner = column && this.#owners.get(column);
    if (column === undefined || owner === undefined) return { surplus: name };
    const isCloser = sameName(name.base, column.name) && owner.base !== column.name;
    return isCloser ? { surplus: owner, kept: name } : { surplus: name, kept: owner };
  }

  #take(name: FileName): TableColumn | undefined {
    if (isOmittedName(name, this.#file)) return omittedColumn(name);
    const column = this.#freeColumn(name.base);
    if (column === undefined) return undefined;
    this.#owners.set(column, name);
    return isOmitted(column.name, this.#file) ? omittedColumn(name) : column;
  }

  #freeColumn(base: string): TableColumn | undefined {
    const named = this.#named(base);
    if (named === undefined) return undefined;
    const isNumbered = ({ name }: TableColumn): boolean =>
      name !== base && name.replace(NUMBER_SUFFIX, '') === base;
    const numbered = sameName(named.name, base) ? this.#table.filter(isNumbered) : [];
    return [named, ...numbered].find((column) => !this.#owners.has(column));
  }

  /** Returns the column with this name, or else the only one that differs in case, spaces and punctuation. */
  #named(base: string): TableColumn | undefined {
    const exact = this.#table.find(({ name }) => sameName(name.trim(), base));
    const wanted = loose(base);
    if (exact !== undefined || wanted === '') return exact;
    const similar = this.#table.filter(({ name }) => loose(name) === wanted);
    return similar.length === 1 ? similar[0] : undefined;
  }
}
