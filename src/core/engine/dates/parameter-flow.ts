import { foldCase, quoteText } from '../../../common/sql/index.ts';
import {
  type Clause,
  clausesOf,
  inside,
  isQuery,
  itemsOf,
  keywordOf,
  nameOf,
  type Part,
  termsOf,
} from './clauses.ts';
import { DATE_FUNCTIONS, DATE_KEYWORDS } from './date-functions.ts';
import { areComparable, type TimeKind, type TimeSource } from './time-formats.ts';

/*
 * Finds the parameters that a statement compares with times of another format, or stores among them. SQLite's authorizer
 * reports that a column is read, but not what for, and says nothing of the columns of subqueries. So this follows
 * values through the text: a parameter meets a time if both are in one comparison, assignment or expression.
 */

/** What the schema says about the names in a statement. */
export interface Schema {
  /** The columns of a table, in their order; none if there is no such table. */
  columnsOf(table: string): readonly TableColumn[];
  /** What follows CREATE VIEW; undefined if there is no such view. */
  viewOf(name: string): readonly Part[] | undefined;
  /** Undefined if the expression gives no time. */
  kindOf(expression: string): TimeKind | undefined;
}

export interface TableColumn {
  readonly name: string;
  /** Set if its default is the time. */
  readonly time: Time | undefined;
  /** Set for a generated column. */
  readonly formula: readonly Part[] | undefined;
}

export interface Time {
  readonly source: TimeSource;
  readonly kind: TimeKind;
  /** The parameters of which a date function has made it. */
  readonly converts?: readonly number[];
}

/** Each map has the first time that a parameter meets, by the parameter's number. */
export interface Meetings {
  /** Times of another format than that of a `Date`. */
  readonly met: ReadonlyMap<number, Time>;
  /** Columns that do not compare with what a date function has made of the parameter. */
  readonly misconverted: ReadonlyMap<number, Time>;
}

/** What a value is made of: parameters, by their numbers, and times. */
type Origins = readonly (number | Time)[];

interface Column {
  readonly name: string | undefined;
  readonly origins: Origins;
}

/** A table, view or subquery under the name that a query gives it. */
interface Relation {
  readonly name: string | undefined;
  readonly columns: readonly Column[];
}

interface Scope {
  readonly outer: Scope | undefined;
  readonly relations: Relation[];
  /** The tables of a WITH clause. */
  readonly common: Map<string, () => readonly Column[]>;
}

const COMPARISONS: ReadonlySet<string> = new Set(
  '< <= > >= = == != <> is in between like glob isnull notnull'.split(' '),
);
const COMPOUNDS: ReadonlySet<string> = new Set(['union', 'except', 'intersect']);
const WITH_TABLES: ReadonlySet<string> = new Set(['from', 'join', 'update', 'into']);
/** Words that may follow a table, and are not its alias. */
const AFTER_TABLE: ReadonlySet<string> = new Set(
  'as left right full inner outer cross natural using indexed not default'.split(' '),
);
/** The modifiers of a date function that a `Date` needs too, if it is to be compared with the result. */
const OF_FORMAT: ReadonlySet<string> = new Set(['localtime', 'subsec', 'subsecond']);
/** Queries, views and common tables beyond this depth are not followed, so that none can exhaust the stack. */
const DEPTH_MAX = 200;

export function timesMet(statement: readonly Part[], schema: Schema): Meetings {
  const flow = new Flow(schema);
  flow.query(statement, undefined);
  return { met: flow.met, misconverted: flow.misconverted };
}

class Flow {
  readonly met = new Map<number, Time>();
  readonly misconverted = new Map<number, Time>();
  readonly #schema: Schema;
  readonly #stored = new Map<string, readonly Column[]>();
  #depth = 0;
  /** True during the second pass over a recursive table. Those inside it get only one, or the time would grow exponentially. */
  #isRepeating = false;

  constructor(schema: Schema) {
    this.#schema = schema;
  }

  /** Follows a statement, or whatever stands in parentheses, and returns the columns of its result. */
  query(parts: readonly Part[], outer: Scope | undefined): readonly Column[] {
    const clauses = clausesOf(parts);
    const scope = scopeIn(outer);
    const selects: Clause[][] = [[]];
    let inserted: readonly Column[] = [];
    for (const clause of clauses) {
      if (clause.keyword === 'with') this.#defineCommon(clause.parts, scope);
      else if (clause.keyword === 'into') inserted = this.#insertedColumns(clause.parts, scope);
      else if (COMPOUNDS.has(clause.keyword) || isUpsert(clause)) selects.push([]);
      else selects[selects.length - 1].push(clause);
    }
    const result = merged(selects.map((each) => this.#select(each, scopeIn(scope))));
    for (const { origins } of merged([result, inserted])) this.#meet(origins);
    return result;
  }

  #select(clauses: readonly Clause[], scope: Scope): readonly Column[] {
    if (this.#depth >= DEPTH_MAX) return [];
    this.#depth++;
    for (const { keyword, parts } of clauses) {
      if (!WITH_TABLES.has(keyword)) continue;
      for (const item of itemsOf(parts)) scope.relations.push(...this.#relations(item, scope));
    }
    let result: readonly Column[] = [];
    let withAliases = scope;
    for (const { keyword, parts } of clauses) {
      if (keyword === 'select') {
        result = itemsOf(parts).flatMap((item) => this.#resultColumns(item, scope));
        const relations = [...scope.relations, { name: undefined, columns: result }];
        withAliases = { ...scope, relations };
      } else if (keyword === 'values') {
        result = merged(itemsOf(parts).map(([row]) => this.#row(inside(row), scope)));
      } else if (!WITH_TABLES.has(keyword)) {
        const origins = this.#value(parts, withAliases);
        if (keyword === '' && origins.length > 0) result = [{ name: undefined, origins }];
      }
    }
    this.#depth--;
    return result;
  }

  #row(parts: readonly Part[], scope: Scope): Column[] {
    return itemsOf(parts).map((item, at) => ({
      name: `column${at + 1}`,
      origins: this.#value(item, scope),
    }));
  }

  #resultColumns(item: readonly Part[], scope: Scope): readonly Column[] {
    const [before, last] = [keywordOf(item.at(-2)), item.at(-1)];
    if (keywordOf(last) === '*') {
      const table = before === '.' ? nameOf(item.at(-3)) : undefined;
      return scope.relations.flatMap(({ name, columns }) =>
        table === undefined || name === table ? columns : [],
      );
    }
    const isOperand = item.at(-2)?.kind === 'operator' && before !== '.';
    const origins = this.#value(before === 'as' ? item.slice(0, -2) : item, scope);
    return [{ name: isOperand ? undefined : nameOf(last), origins }];
  }

  // ---- tables ----

  /** Each common table is followed at its first use, since it may use later ones, and itself. */
  #defineCommon(parts: readonly Part[], scope: Scope): void {
    for (const item of itemsOf(keywordOf(parts[0]) === 'recursive' ? parts.slice(1) : parts)) {
      const body = inside(item.findLast(({ kind }) => kind === 'group'));
      let columns: readonly Column[] | undefined;
      let uses = 0;
      const follow = (): readonly Column[] => renamed(this.query(body, scope), item[1]);
      scope.common.set(nameOf(item[0]) ?? '', () => {
        uses++;
        if (columns !== undefined) return columns;
        columns = [];
        columns = follow();
        if (uses === 1 || this.#isRepeating) return columns;
        this.#isRepeating = true;
        columns = follow();
        this.#isRepeating = false;
        return columns;
      });
    }
  }

  /** Returns the columns into which an INSERT puts its values, and makes the table known to an upsert. */
  #insertedColumns(parts: readonly Part[], scope: Scope): readonly Column[] {
    const [table] = this.#relations(parts, scope);
    scope.relations.push(table, { name: 'excluded', columns: table.columns });
    const list = parts.find(({ kind }) => kind === 'group');
    if (list !== undefined) return this.#row(inside(list), scope);
    const stored = this.#schema.columnsOf(tableIn(parts).name);
    return table.columns.filter((_, at) => stored[at]?.formula === undefined);
  }

  /** Returns what an item of FROM stands for. That is one relation, except for a join in parentheses. */
  #relations(item: readonly Part[], scope: Scope): Relation[] {
    const { name, isQualified, rest } = tableIn(item);
    const alias = keywordOf(rest[0]) === 'as' ? rest[1] : rest[0];
    const given = AFTER_TABLE.has(keywordOf(alias)) ? undefined : nameOf(alias);
    if (item[0].kind !== 'group') {
      const common = isQualified ? undefined : commonTable(name, scope);
      return [{ name: given ?? name, columns: common?.() ?? this.#storedColumns(name) }];
    }
    const { parts } = item[0];
    if (isQuery(parts)) return [{ name: given, columns: this.query(parts, scope) }];
    const joined = scopeIn(scope);
    const [first, ...others] = clausesOf(parts);
    this.#select([{ keyword: 'from', parts: first.parts }, ...others], joined);
    return joined.relations.map((each) => ({ ...each, name: given ?? each.name }));
  }

  #storedColumns(name: string): readonly Column[] {
    const known = this.#stored.get(name);
    if (known !== undefined) return known;
    const view = this.#schema.viewOf(name);
    const columns = view === undefined ? this.#tableColumns(name) : this.#viewColumns(view);
    this.#stored.set(name, columns);
    return columns;
  }

  #viewColumns(view: readonly Part[]): readonly Column[] {
    const as = view.findIndex((part) => keywordOf(part) === 'as');
    return renamed(this.query(view.slice(as + 1), undefined), view[as - 1]);
  }

  #tableColumns(table: string): readonly Column[] {
    const stored = this.#schema.columnsOf(table);
    const columns: Column[] = stored.map(({ name, time }) => ({
      name,
      origins: time === undefined ? [] : [time],
    }));
    const scope = scopeIn(undefined);
    scope.relations.push({ name: table, columns });
    for (const [at, { name, formula }] of stored.entries()) {
      if (formula !== undefined) columns[at] = { name, origins: this.#value(formula, scope) };
    }
    return columns;
  }

  // ---- expressions ----

  #value(parts: readonly Part[], scope: Scope): Origins {
    return termsOf(parts).flatMap((term) => {
      if (isRowValue(term[0])) {
        this.#compareRows(term, scope);
        return [];
      }
      const operands = term.map((_, at) => this.#operand(term, at, scope));
      for (const compared of comparisonsIn(term, operands)) this.#meet(distinct(compared.flat()));
      // The result of a comparison is no time.
      return term.some((part) => COMPARISONS.has(keywordOf(part))) ? [] : distinct(operands.flat());
    });
  }

  /** Row values are compared or assigned column by column. */
  #compareRows(term: readonly Part[], scope: Scope): void {
    const rows = term.flatMap((part, at) => {
      if (part.kind !== 'group') return [];
      if (isQuery(part.parts)) return [this.query(part.parts, scope)];
      const list = keywordOf(term[at - 1]) === 'in' ? itemsOf(part.parts) : [[part]];
      return list.map(([row]) => this.#row(inside(row), scope));
    });
    for (const { origins } of merged(rows)) this.#meet(origins);
  }

  #operand(term: readonly Part[], at: number, scope: Scope): Origins {
    const [before, part, after] = [term[at - 1], term[at], term[at + 1]];
    if (part.kind === 'numbered') return [part.number];
    if (part.kind === 'group') return this.#group(keywordOf(before), part.parts, scope);
    const name = nameOf(part);
    if (name === undefined || keywordOf(after) === '.' || after?.kind === 'group') return [];
    if (DATE_KEYWORDS.has(keywordOf(part))) return this.#time(name.toUpperCase(), name);
    const table = keywordOf(before) === '.' ? nameOf(term[at - 2]) : undefined;
    if (keywordOf(before) !== 'in') return columnIn(scope, table, name);
    return this.#relations([part], scope)[0].columns.flatMap(({ origins }) => origins);
  }

  /** `called` is the word before the parentheses. */
  #group(called: string, parts: readonly Part[], scope: Scope): Origins {
    if (called.startsWith('json')) {
      // The members of a document have nothing to do with each other, and the document is no time.
      this.#row(parts, scope);
      return [];
    }
    const origins = this.query(parts, scope).flatMap((column) => column.origins);
    if (DATE_FUNCTIONS.has(called)) return this.#resultOfDateFunction(called, parts, origins);
    return called === 'exists' || called === 'count' ? [] : origins;
  }

  /** A date function reads any format, and its result has a format of its own. */
  #resultOfDateFunction(name: string, parts: readonly Part[], read: Origins): Origins {
    const modifiers = parts.flatMap((part) =>
      part.kind === 'text' && OF_FORMAT.has(foldCase(part.written)) ? part.written : [],
    );
    const texts = ['now', ...modifiers];
    if (name === 'strftime') {
      if (parts[0]?.kind !== 'text') return [];
      texts.unshift(parts[0].written);
    }
    const converts = read.flatMap((each) =>
      typeof each === 'number' ? each : (each.converts ?? []),
    );
    return this.#time(`${name}()`, `${name}(${texts.map(quoteText).join(', ')})`, converts);
  }

  #time(name: string, expression: string, converts: readonly number[] = []): Origins {
    const kind = this.#schema.kindOf(expression);
    if (kind === undefined) return [];
    return [{ source: { name, isColumn: false, expression }, kind, converts }];
  }

  #meet(origins: Origins): void {
    const times = origins.filter((origin) => typeof origin !== 'number');
    const column = times.find(({ source }) => source.isColumn);
    for (const { kind, converts = [] } of times) {
      if (column === undefined || areComparable(kind, column.kind)) continue;
      for (const parameter of converts) this.misconverted.getOrInsert(parameter, column);
    }
    const others = times.filter(({ kind }) => kind !== 'iso');
    const other = others.find(({ source }) => source.isColumn) ?? others.at(0);
    if (other === undefined) return;
    for (const origin of origins)
      if (typeof origin === 'number') this.met.getOrInsert(origin, other);
  }
}

/** Groups the operands of a term's parts. BETWEEN makes two comparisons, so its bounds do not meet each other. */
function comparisonsIn(
  term: readonly Part[],
  operands: readonly Origins[],
): (readonly Origins[])[] {
  const keywords = term.map(keywordOf);
  const [between, and] = [keywords.indexOf('between'), keywords.indexOf('and')];
  if (and < 0) return [operands];
  return [operands.slice(0, and), operands.toSpliced(between, and - between)];
}

/** DO UPDATE names no table, and does not see those of the SELECT before it. */
function isUpsert({ keyword, parts }: Clause): boolean {
  return keyword === 'update' && parts.length === 0;
}

function isRowValue(part: Part): boolean {
  return !isQuery(inside(part)) && inside(part).some((each) => keywordOf(each) === ',');
}

function scopeIn(outer: Scope | undefined): Scope {
  return { outer, relations: [], common: new Map() };
}

function commonTable(
  name: string,
  scope: Scope | undefined,
): (() => readonly Column[]) | undefined {
  return scope && (scope.common.get(name) ?? commonTable(name, scope.outer));
}

function columnIn(scope: Scope | undefined, table: string | undefined, name: string): Origins {
  for (let each = scope; each !== undefined; each = each.outer) {
    for (const relation of each.relations) {
      if (table !== undefined && relation.name !== table) continue;
      const column = relation.columns.find((candidate) => candidate.name === name);
      if (column !== undefined) return column.origins;
    }
  }
  return [];
}

/** Reads the name with which an item of FROM, UPDATE or INTO begins. `rest` is without any parentheses after it. */
function tableIn(item: readonly Part[]): { name: string; isQualified: boolean; rest: Part[] } {
  const start = keywordOf(item[0]) === 'or' ? 2 : 0;
  const isQualified = keywordOf(item[start + 1]) === '.';
  const at = isQualified ? start + 2 : start;
  const rest = item.slice(at + 1).filter(({ kind }) => kind !== 'group');
  return { name: nameOf(item[at]) ?? '', isQualified, rest };
}

/** Gives columns the names in a list, if `list` is one. */
function renamed(columns: readonly Column[], list: Part | undefined): readonly Column[] {
  const names = itemsOf(inside(list)).map(([name]) => nameOf(name));
  return columns.map(({ name, origins }, at) => ({ name: names[at] ?? name, origins }));
}

/** Returns the columns of several rows or queries, which have the names of the first. */
function merged(results: readonly (readonly Column[])[]): readonly Column[] {
  return (results.at(0) ?? []).map(({ name }, at) => ({
    name,
    origins: distinct(results.flatMap((columns) => columns[at]?.origins ?? [])),
  }));
}

function distinct(origins: Origins): Origins {
  return origins.length > 1 ? [...new Set(origins)] : origins;
}
