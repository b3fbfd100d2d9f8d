import { ignore } from '../../common/base/index.ts';
import {
  cannotOpen,
  contentOf,
  identityOf,
  isPlaceholder,
  leavePlaceholder,
  notABackupFile,
  placeholderOf,
  realPath,
  wasOverwritten,
} from '../../common/platform/index.ts';
import { nameOfFile, naming } from '../file-selection.ts';
import { oldDataRemains } from '../guards/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { locationOf } from '../settings.ts';
import { report } from '../standard-error.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { type FileRecord, FileRecords, isOfOtherFile } from './file-records.ts';
import {
  linkWithOtherName,
  notImported,
  otherDirectory,
  sameDatabase,
  strayPlaceholder,
  unclearDatabase,
} from './file-refusals.ts';

/** Decides which database a file stands for. DESIGN.md has the rules. */
export class DatabaseFiles {
  /** The database of each real path that this thread has opened, and the reverse. */
  readonly #opened = new Map<string, { readonly name: string; readonly file: ReplicatedFile }>();
  readonly #paths = new Map<string, string>();

  /** Returns the name of the database. Throws SQLITE_CANTOPEN if using it would hide or mix data. */
  async admit(file: ReplicatedFile, cluster: ClusterAccess): Promise<string> {
    const path = realPath(file.path);
    if (file.namedBy === 'file name' && nameOfFile(path) !== file.name)
      throw linkWithOtherName(file);
    const records = new FileRecords(cluster, file);
    const content = contentOf(path);
    const known = this.#opened.get(path)?.name;
    // Another database's placeholder may have replaced the file since it was last opened.
    const isKnown = known !== undefined && known === (placeholderOf(path)?.database ?? known);
    // This comes first, since finding the database may record the file.
    const wasDeleted = file.wasDeleted || (await wasRemovedInDevelopment(file, content, records));
    const name = isKnown ? known : await databaseOf(file, content, records);
    if (name === file.settings.filesDatabase) {
      throw cannotOpen(
        `${file.path} would be the database "${name}", which is also QUORATE_STATE_DATABASE: set that variable to a database of its own`,
      );
    }
    if (content === 'data') throw notImported(file, name, await records.hasObjects(name));
    const other = this.#paths.get(name);
    if (other !== undefined && other !== path) throw sameDatabase(file, other, name);
    // Another release that sees the placeholder must find this record too.
    if (!isKnown) await records.notePackagePath(name);
    // A name in QUORATE_FILES says to keep the data of a file that was deleted before the program started.
    const keepsData = file.namedBy === 'setting' && !isKnown;
    const findsData =
      content !== 'placeholder' &&
      (wasDeleted || (!keepsData && !isKnown)) &&
      (await records.hasObjects(name)) &&
      // Another process may have opened the file for the first time meanwhile.
      !isPlaceholder(path);
    if (file.namedBy !== 'setting') warnIfCopied(file);
    let deletion: string | undefined;
    if (findsData && wasDeleted) deletion = await records.beginDeletion(name);
    else if (keepsData) await records.forgetDeletion(name);
    else if (isKnown && content === 'placeholder') deletion = placeholderOf(path)?.deletion;
    else deletion = await earlierDeletion(path, name, records);
    const isDevelopment = file.settings.development !== undefined;
    if (deletion !== undefined && file.mustExist && content === 'missing')
      throw cannotOpen(isDevelopment ? oldDataRemains(file, name, 'its data') : undefined);
    // In development, a file without its placeholder would pass for a removed one at the next start.
    if (!file.mustExist || content === 'placeholder' || deletion !== undefined || isDevelopment)
      leavePlaceholder(path, name, deletion);
    if (other === undefined) {
      this.#opened.set(path, { name, file });
      this.#paths.set(name, path);
      const where = locationOf(file.settings);
      const note = findsData ? '. The file is new, but that database already has tables' : '';
      report('info', `${file.path} is the database "${name}" of the cluster at ${where}${note}`);
      // The program may fail on creating a table, before it uses any old row.
      if (isDevelopment && findsData && deletion !== undefined)
        report('warn', oldDataRemains(file, name, 'its tables'));
    }
    return name;
  }

  /** Records the deletion of a file that this thread has opened. A script that only cleans up must not stop the application. */
  async recordDeletion(path: string, cluster: ClusterAccess): Promise<void> {
    const opened = this.#opened.get(path);
    if (opened !== undefined)
      await new FileRecords(cluster, opened.file).beginDeletion(opened.name);
  }

  /**
   * Throws SQLITE_CANTOPEN if a backup of the database `source` to this file would pass for a restore, because the file
   * stands for a database even without its placeholder. In another directory, a backup may have the name of its source.
   */
  async admitBackup(
    file: ReplicatedFile,
    source: string | undefined,
    cluster: ClusterAccess,
  ): Promise<void> {
    if (this.#opened.has(file.realPath)) throw notABackupFile(file.realPath);
    const records = new FileRecords(cluster, file);
    const wanted = file.namedBy === 'file name' ? nameOfFile(file.realPath) : file.name;
    const record = await records.find(wanted);
    if (record === undefined ? wanted === source : !record.isOwn) return;
    if (await records.hasObjects(record?.name ?? wanted)) throw notABackupFile(file.realPath);
  }
}

/**
 * Whether the placeholder has been removed or emptied since the development node recorded its file. That node's data lies in
 * the project's folder, so a missing file cannot mean a new host or a deployment, as it does for a cluster.
 */
async function wasRemovedInDevelopment(
  file: ReplicatedFile,
  content: ReturnType<typeof contentOf>,
  records: FileRecords,
): Promise<boolean> {
  if (file.settings.development === undefined || file.namedBy === 'setting') return false;
  if (content !== 'missing' && content !== 'empty') return false;
  return (await records.find(file.name))?.isOwn === 1;
}

/** Returns the id of a deletion whose old rows may remain. The cluster's record counts, since other hosts change it too. */
async function earlierDeletion(
  path: string,
  name: string,
  records: FileRecords,
): Promise<string | undefined> {
  const recorded = await records.deletion(name, isPlaceholder(path));
  return recorded === null ? undefined : (recorded ?? placeholderOf(path)?.deletion);
}

/** Somebody may have unpacked an archive and expect its data. But deployments copy placeholders too. */
function warnIfCopied(file: ReplicatedFile): void {
  const original = placeholderOf(file.realPath)?.file;
  if (original === undefined) return;
  if (original !== identityOf(file.realPath))
    report('warn', notRestored(file, 'copied or moved here'));
  else if (wasOverwritten(file.realPath))
    report('warn', notRestored(file, 'overwritten or touched'));
}

function notRestored({ path }: ReplicatedFile, how: string): string {
  return `${path} was ${how}, but it is only a placeholder. If that was meant to restore a backup, NO DATA HAS BEEN RESTORED: use the command quorate restore`;
}

async function databaseOf(
  file: ReplicatedFile,
  content: ReturnType<typeof contentOf>,
  records: FileRecords,
): Promise<string> {
  const checkExists = async (name: string): Promise<void> => {
    if (content === 'missing' && file.mustExist && !(await records.hasObjects(name)))
      throw cannotOpen();
  };
  if (file.namedBy === 'setting') {
    await checkExists(file.name);
    await records.confirm(file.name);
    return file.name;
  }
  const placeholder = placeholderOf(file.realPath);
  // A stored placeholder may have neither a name nor a path.
  if (
    content === 'placeholder' &&
    (placeholder === undefined || placeholder.path === file.realPath)
  )
    return await confirmed(file, placeholder?.database ?? nameOfFile(file.realPath), records);

  let record = await records.find(file.name);
  if (placeholder !== undefined && placeholder.database !== (record?.name ?? file.name))
    throw strayPlaceholder(file, placeholder.database);
  if (record === undefined) await checkNoOlderDatabase(file, records);
  await checkExists(record?.name ?? file.name);
  // Such a file may be a backup, which must not take the name from the database's own file.
  if (record === undefined && content === 'data' && (await records.hasObjects(file.name)))
    return file.name;
  record ??= await records.claim(file.name);
  if (!record.isOwn || isSecondOnHost(file, record)) await admitSecondFile(file, record, records);
  return record.name;
}

/** Throws SQLITE_CANTOPEN unless the file and the recorded one belong to instances or releases of one application. */
async function admitSecondFile(
  file: ReplicatedFile,
  { name, path, realPath: other, isOwn }: FileRecord,
  records: FileRecords,
): Promise<void> {
  const mayShare =
    (await records.isOfSamePackage(name)) ||
    // Such a database belongs to a file's name alone, so its instances may keep the file anywhere.
    ((isOwn || file.namedBy === 'file name') && (await records.isKnownByNameAlone(name)));
  if (!mayShare) {
    if (isOwn) throw otherDirectory(file, other, name);
    throw isPlaceholder(file.realPath)
      ? strayPlaceholder(file, name)
      : sameDatabase(file, path, name);
  }
  report(
    'warn',
    `${file.path} and ${other} are both the database "${name}". That is right for instances or releases of one application. Otherwise ${naming(file, 'NEW-NAME')}`,
  );
}

/** Whether the database has a placeholder in another directory, and no setting says that this is intended. */
function isSecondOnHost(file: ReplicatedFile, record: FileRecord): boolean {
  // Processes whose embedded nodes are peers are instances of one application.
  const hasPeers = (file.settings.node?.peers?.length ?? 0) > 1;
  if (file.defaultRoot === undefined || hasPeers) return false;
  return isOfOtherFile(record, file);
}

/** Returns the database that a file's own placeholder names, unless the other instances use another for that path. */
async function confirmed(
  file: ReplicatedFile,
  name: string,
  records: FileRecords,
): Promise<string> {
  const record = await records.confirm(name);
  if (record !== undefined && record.name !== name) throw strayPlaceholder(file, name);
  if (record?.isOwn === 0) {
    report(
      'warn',
      `${file.path} and ${record.path} are both the database "${name}". If they should be different databases, delete one placeholder, and set QUORATE_FILES`,
    );
  }
  return name;
}

/** Setting QUORATE_FILES must not give an empty database to a file whose data is stored under its bare name. */
async function checkNoOlderDatabase(file: ReplicatedFile, records: FileRecords): Promise<void> {
  const older = nameOfFile(file.realPath);
  if (older === file.name) return;
  // A database that the token does not cover is not this application's.
  if (!(await records.hasObjects(older).catch(ignore('FORBIDDEN')))) return;
  if ((await records.find(older)) === undefined && !(await records.hasObjects(file.name)))
    throw unclearDatabase(file, older);
}
