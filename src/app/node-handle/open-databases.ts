import { isDeepStrictEqual } from 'node:util';
import type { SchemaOptions } from '../../client/index.ts';
import type { Database, DatabaseOptions } from '../../client/public.ts';
import { QuorateError } from '../../common/base/index.ts';

/** With this many open handles of one database, the application probably opens one for each request. */
const MANY_HANDLES = 32;

interface Handle {
  /** The options other than `schema`, as JSON. */
  readonly key: string;
  readonly schema: SchemaOptions | undefined;
  readonly database: Database;
}

/** The database handles of a node. Equal arguments get the same handle, so a server may ask for one in each request. */
export class OpenDatabases {
  readonly #handles = new Map<string, Handle[]>();
  readonly #open: (name: string, options: DatabaseOptions) => Database;
  readonly #warn: (error: QuorateError) => void;
  #hasWarned = false;
  /** With this many names, those without an open handle are removed. Doubling it keeps that cheap. */
  #tidyAt = 2;

  constructor(
    open: (name: string, options: DatabaseOptions) => Database,
    warn: (error: QuorateError) => void,
  ) {
    this.#open = open;
    this.#warn = warn;
  }

  get(name: string, options: DatabaseOptions): Database {
    const { schema, ...plain } = options;
    const key = JSON.stringify(
      Object.entries(plain)
        .filter(([, value]) => value !== undefined)
        .sort(),
    );
    const handles = this.#handles.get(name) ?? [];
    const known = handles.find(
      (each) => each.key === key && !each.database.closed && isSameSchema(each.schema, schema),
    );
    if (known !== undefined) return known.database;
    const database = this.#open(name, options);
    const open = [...handles.filter((each) => !each.database.closed), { key, schema, database }];
    this.#handles.set(name, open);
    if (this.#handles.size >= this.#tidyAt) this.#forgetClosed();
    if (open.length >= MANY_HANDLES && !this.#hasWarned) {
      this.#hasWarned = true;
      const text = `node.database() has opened ${open.length} handles of ${name} with different options, and each stays open until it is closed. Create the migrations, hooks and listeners of the option schema once, and pass options that vary, such as timeoutMs, to each call instead`;
      this.#warn(new QuorateError('INVALID_ARGUMENT', text));
    }
    return database;
  }

  #forgetClosed(): void {
    for (const [name, handles] of this.#handles)
      if (handles.every(({ database }) => database.closed)) this.#handles.delete(name);
    this.#tidyAt = 2 * Math.max(1, this.#handles.size);
  }
}

/** Migrations and functions must be the same objects, since code cannot be compared. All else is compared by value. */
function isSameSchema(one: SchemaOptions | undefined, other: SchemaOptions | undefined): boolean {
  if (one === other) return true;
  if (!one || !other) return false;
  const [lists, otherLists] = [[one.migrations].flat(), [other.migrations].flat()];
  return (
    lists.length === otherLists.length &&
    lists.every((list, at) => list === otherLists[at]) &&
    isDeepStrictEqual({ ...one, migrations: undefined }, { ...other, migrations: undefined })
  );
}
