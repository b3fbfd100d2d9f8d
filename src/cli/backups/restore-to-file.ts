import { restoreToFile } from '../../app/index.ts';
import { isFileSource } from '../../backups/index.ts';
import { printable } from '../../common/base/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import { isPattern } from '../each-database.ts';
import { pagesText } from '../terminal/page-progress.ts';
import { backupChoiceOf, restoredStateText } from './backup-choice.ts';
import { withRestoreProgress } from './restore-progress.ts';

/** The options of `quorate restore` that write a SQLite file. */
export const FILE_OPTIONS = {
  '--output FILE':
    'write the database that --only names to this file, which is not encrypted; with --replace, an existing file is replaced atomically',
};

/** Runs `quorate restore --output FILE`. */
export async function restoreIntoFile(input: CommandInput): Promise<number> {
  const file = input.required('output');
  if (file === '' || file === '-')
    throw new UsageError('--output needs the name of a file, and cannot be standard output');
  const [from] = input.exactArguments(
    1,
    'specify exactly one source: a backup directory or s3://BUCKET/PREFIX',
  );
  if (isFileSource(from))
    throw new UsageError(`${from} is a SQLite file already; --output needs backups as the source`);
  const [database, ...others] = input.list('only') ?? [];
  if (database === undefined || others.length > 0 || isPattern(database))
    throw new UsageError('a file holds a single database, so --only must name exactly one');
  const options = {
    ...backupChoiceOf(input),
    from,
    database,
    file,
    replace: input.has('replace'),
    allowUnusable: input.has('allow-unusable'),
  };
  return await withRestoreProgress(
    async (signal, progress) => {
      progress.phase = `reading ${from}`;
      const restored = await restoreToFile({ ...options, signal, buildProgress: progress.follow });
      for (const note of restored.notes) progress.warn(note);
      const size = pagesText(restored.pages);
      progress.print(
        input.has('json')
          ? JSON.stringify({ database, file, ...restored })
          : printable(`wrote ${restoredStateText(database, restored)} to ${file}: ${size}`),
      );
      return 0;
    },
    () => `${file} was not written, and no temporary files were left behind`,
  );
}
