import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { runCommand } from './processes.ts';

/** The commit whose formats and protocols are version 1. */
export const RELEASE_1 = 'afbc95b';
/** A later commit, which renames a column in three steps and records changed rows with triggers. */
export const RELEASE_2 = '1076d65c';

/**
 * Builds an earlier release from the history of this checkout into `directory`. Its program is then `bin/quorate.js`
 * and its library `dist/app/quorate.js`. Throws where the history is cut off.
 */
export async function buildRelease(commit: string, directory: string): Promise<void> {
  const checkout = fileURLToPath(new URL('../..', import.meta.url));
  mkdirSync(directory, { recursive: true });
  const archive = join(directory, 'release.tar');
  const steps = [
    ['git', '-C', checkout, 'archive', '--output', archive, commit],
    ['tar', '-xf', archive, '-C', directory],
  ];
  for (const step of steps) await succeed(step);
  symlinkSync(join(checkout, 'node_modules'), join(directory, 'node_modules'));
  // Only the bundles are run, and they are made from the sources. But the later bundler also collects declarations.
  if (commit !== RELEASE_1) {
    const compiler = join(checkout, 'node_modules/.bin/tsc');
    await succeed([compiler, '-p', join(directory, 'tsconfig.build.json'), '--noCheck']);
  }
  mkdirSync(join(directory, 'dist/app'), { recursive: true });
  for (const script of ['bundle.js', 'copy-wasm.js']) {
    await succeed([process.execPath, join(directory, 'scripts', script)]);
  }
}

async function succeed(command: readonly string[]): Promise<void> {
  const { code, output } = await runCommand(command, { env: { PATH: process.env.PATH } });
  if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}:\n${output}`);
}
