import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Migrations } from '../../migrations/index.ts';
import { UsageError } from '../../settings/index.ts';

const run = promisify(execFile);

/**
 * Returns the names of the migrations after the migration `since`. If `since` is a git reference, returns those whose
 * files have changed since then; migrations defined in code count as changed. Throws UsageError.
 */
export async function changedSince(
  migrations: Migrations,
  directory: string,
  since: string,
): Promise<ReadonlySet<string>> {
  const names = migrations.program.manifest.entries.map(({ name }) => name);
  const at = names.indexOf(since);
  if (at >= 0) return new Set(names.slice(at + 1));
  const files = await changedFiles(directory, since);
  return new Set(
    names.filter((name) => {
      const source = migrations.step(name)?.origin?.source;
      return source === undefined || files.has(resolve(source));
    }),
  );
}

async function changedFiles(directory: string, since: string): Promise<ReadonlySet<string>> {
  const git = async (...args: string[]): Promise<string> =>
    (await run('git', ['-C', directory, ...args])).stdout;
  try {
    const reference = `${since}^{commit}`;
    const commit = await git('rev-parse', '--verify', '--end-of-options', reference);
    const changed = await git('diff', '--name-only', '--relative', '-z', commit.trim(), '--', '.');
    const added = await git('ls-files', '--others', '-z', '--', '.');
    return new Set(`${changed}${added}`.split('\0').map((file) => resolve(directory, file)));
  } catch {
    throw new UsageError(
      `--since ${since} is neither the name of a migration nor a git reference in the repository of ${directory}`,
    );
  }
}
