import { PAGE_SIZE_BYTES, type QuorateError } from '../../common/base/index.ts';
import { outlineOf } from '../../common/wire/index.ts';
import { headerPages } from '../../core/pages/index.ts';
import { runsAfter } from './read-log.ts';
import type { RestorePoint } from './restore-point.ts';

/** Resolves to the error with which the target of a restore would refuse a database of this size, if any. */
export type SizeRefusal = (name: string, pages: number) => Promise<QuorateError | undefined>;

/** Throws before a single database is fetched and built, which can take hours, if its target would then refuse its size. */
export async function refuseEarly(point: RestorePoint, refusalOf: SizeRefusal): Promise<void> {
  const { databases } = point.backup.manifest;
  if (databases.length !== 1) return;
  const [{ name, bytes }] = databases;
  const copiedPages = Math.floor(bytes / PAGE_SIZE_BYTES);
  if ((await refusalOf(name, copiedPages)) === undefined) return;
  // The database may have shrunk since the backup.
  const refusal = await refusalOf(name, (await loggedPages(point, name)) ?? copiedPages);
  if (refusal !== undefined) throw refusal;
}

/** Returns the size in the last header that the log has for a database, up to the point; undefined = it has none. */
async function loggedPages(
  { backup, stop }: RestorePoint,
  name: string,
): Promise<number | undefined> {
  if (stop === undefined) return undefined;
  const { logAfter = 0, time } = backup.manifest;
  let pages: number | undefined;
  for await (const { first, entries } of runsAfter(backup, { last: logAfter, time })) {
    for (const { type, data } of entries.slice(0, Math.max(0, stop.last + 1 - first))) {
      const outline = type === 'command' ? outlineOf(data) : undefined;
      if (outline?.database === name && outline.header !== undefined)
        pages = headerPages(outline.header);
    }
    if (first + entries.length > stop.last) break;
  }
  return pages;
}
