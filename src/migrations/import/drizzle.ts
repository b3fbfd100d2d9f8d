import {
  decimal,
  listOf,
  objectOf,
  printable,
  readJson,
  type Shaped,
  text,
} from '../../common/base/index.ts';
import { isComplete } from '../../common/sql/index.ts';
import type { Contents } from './contents.ts';
import { duplicate, type MigrationFile } from './order.ts';
import { folderError, readText } from './text.ts';

/** Dialects of Drizzle whose SQL is SQLite's. */
const DIALECTS: readonly unknown[] = ['sqlite', 'turso'];
const BREAKPOINT = '--> statement-breakpoint';

const ENTRY = objectOf({ idx: decimal, when: decimal, tag: text() });
/** Matches a valid migration name ("tag") in Drizzle's journal. It is used in a file path, so it has no slashes. */
const TAG = /^[^/\\\p{Cc}]{1,190}$/u;

/** Reads the journal of drizzle-kit 0.x, which lists the migration files in order. Like Drizzle, it does not sort by `idx`. */
export async function filesInJournal(contents: Contents): Promise<MigrationFile[]> {
  const { files, directory, texts } = contents;
  const path = `${directory}/meta/_journal.json`;
  const entries = journalEntries(path, (await readText(files, path)).text);
  const tags = new Set(entries.map(({ tag }) => `${tag}.sql`));
  const stray = texts.find((name) => !tags.has(name));
  if (stray !== undefined) {
    const why =
      "the file is not listed in Drizzle's journal; move it out of the migrations directory, or generate it again with drizzle-kit";
    throw folderError(`${directory}/${stray}`, why);
  }
  return entries.map(({ idx, tag, when }) => ({
    name: tag,
    file: `${tag}.sql`,
    number: [BigInt(idx)],
    when,
  }));
}

/**
 * Adapts a Drizzle file, whose statements are separated by `--> statement-breakpoint`, to run as one script. SQLite
 * reads that marker as a comment, so most files stay unchanged. Adds a missing semicolon before a marker, and a line
 * break if a statement follows the marker on the same line.
 */
export function withoutBreakpoints(sql: string): string {
  const pieces = sql.split(BREAKPOINT);
  return pieces
    .map((piece, at) => {
      const begun = at > 0 && !/^[^\S\n]*(?:\n|$)/.test(piece) ? `\n${piece}` : piece;
      return at === pieces.length - 1 || isComplete(piece) ? begun : `${begun}\n;`;
    })
    .join(BREAKPOINT);
}

function journalEntries(path: string, json: string): readonly Shaped<typeof ENTRY>[] {
  const unreadable = (_?: string, cause?: unknown) =>
    folderError(
      path,
      'the file is not a valid drizzle-kit journal; restore it from version control',
      cause,
    );
  const { dialect } = readJson(json, (value) => Object(value), unreadable);
  if (!DIALECTS.includes(dialect)) {
    const why = `these Drizzle migrations are for the dialect ${printable(String(dialect))}; only sqlite is supported`;
    throw folderError(path, why);
  }
  const { entries } = readJson(json, objectOf({ entries: listOf(ENTRY) }), unreadable);
  for (const { idx, when, tag } of entries) {
    if (!TAG.test(tag) || ![idx, when].every(Number.isSafeInteger)) throw unreadable();
  }
  const tagsByIndex = new Map<number, string>();
  const tags = new Set<string>();
  for (const { idx, tag } of entries) {
    if (tags.has(tag))
      throw duplicate(
        tag,
        tag,
        `have the same name in ${printable(path)}; remove the second entry`,
      );
    const twin = tagsByIndex.get(idx);
    if (twin !== undefined) {
      const what =
        `have the same idx in ${printable(path)}; number the entries consecutively in their listed order. ` +
        'Change only idx, since databases know an applied migration by its tag or time. ' +
        'Then run quorate migrate check, because a table rebuild drops the columns that it does not know';
      throw duplicate(twin, tag, what);
    }
    tagsByIndex.set(idx, tag);
    tags.add(tag);
  }
  return entries;
}
