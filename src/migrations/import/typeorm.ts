import type { FileNotice } from '../steps.ts';

/** TypeORM orders migrations by the last 13 digits of their names. */
const TIMESTAMP = /\d{13}$/;

/** A class with the method `up`. */
export interface MigrationClass {
  readonly name: string;
  readonly prototype: { readonly up: (argument: unknown) => unknown };
  new (): { readonly name?: unknown };
}

/** A module, and the classes that it exports. Quorate runs the first. */
export interface ClassFile {
  readonly name: string;
  readonly classes: readonly MigrationClass[];
  /** The same, together with the classes in exported arrays, such as one for TypeORM's option `migrations`. */
  readonly listed: readonly MigrationClass[];
}

export function isMigrationClass(value: unknown): value is MigrationClass {
  return typeof value === 'function' && typeof value.prototype?.up === 'function';
}

/** Whether a class has the timestamp in its name without which TypeORM does not run it. */
export function isTypeormClass(type: MigrationClass): boolean {
  return timestampOf(type) !== undefined;
}

/**
 * Returns the files that only export TypeORM classes of other files again. TypeORM runs each class once. Of the files
 * that export a class, the one with the fewest classes keeps it, and `index` comes last among equals.
 */
export function indexFilesAmong<F extends ClassFile>(files: readonly F[]): ReadonlySet<F> {
  const isNamedIndex = ({ name }: F): number => Number(name === 'index');
  const narrowestFirst = files.toSorted(
    (a, b) => a.listed.length - b.listed.length || isNamedIndex(a) - isNamedIndex(b),
  );
  const exported = new Set<MigrationClass>();
  const found = new Set<F>();
  for (const file of narrowestFirst) {
    const { classes, listed } = file;
    if (listed.length > 0 && listed.every((each) => exported.has(each) && isTypeormClass(each)))
      found.add(file);
    for (const each of classes) exported.add(each);
  }
  return found;
}

/** Returns for each of the files, which are in Quorate's order, what TypeORM would do differently. */
export function differencesFromTypeorm(files: readonly ClassFile[]): FileNotice[][] {
  let earliestLater: { readonly name: string; readonly time: string } | undefined;
  const backwards = files.toReversed().map(({ name, classes }) => {
    const [first, ...others] = classes;
    const notices = others.filter(timestampOf).map(
      (each): FileNotice => ({
        code: 'O7',
        text: `the file also exports the class ${each.name}, which TypeORM runs and Quorate does not`,
        fix: 'give each class a file of its own, whose name begins with the timestamp of the class',
      }),
    );
    const time = first && timestampOf(first);
    if (time === undefined) return notices;
    if (earliestLater === undefined || time <= earliestLater.time) earliestLater = { name, time };
    else {
      notices.push({
        code: 'O7',
        text: `the file runs before ${earliestLater.name}, but TypeORM runs it afterwards, because their classes have the timestamps ${time} and ${earliestLater.time}`,
        fix: 'rename the pending files so that each begins with the timestamp of its class',
      });
    }
    return notices;
  });
  return backwards.reverse();
}

function timestampOf(type: MigrationClass): string | undefined {
  return TIMESTAMP.exec(nameOf(type))?.[0];
}

/** TypeORM prefers the property `name` of an instance. */
function nameOf(type: MigrationClass): string {
  try {
    return String(new type().name || type.name);
  } catch {
    // The error belongs to the run of this migration, which may be long applied.
    return type.name;
  }
}
