import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const CONTESTANT_LIMIT_MS = 1_800_000;

/**
 * Runs a contestant in a new process, whose arguments are its task in JSON and an empty directory in `parent`. Returns
 * the figures that it has printed, one line of JSON for each, up to the first that fails.
 */
export function figuresOf<Figure>(
  contestant: URL,
  task: object,
  parent: string,
): (Figure | undefined)[] {
  const directory = mkdtempSync(join(resolve(parent), 'quorate-contestant-'));
  // PostgreSQL runs as another user.
  chmodSync(directory, 0o755);
  const args = [fileURLToPath(contestant), JSON.stringify(task), directory];
  const { stdout } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: CONTESTANT_LIMIT_MS,
  });
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  return stdout
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

export function printMachine(): void {
  console.log(
    `Measured on ${cpus().length} × ${cpus()[0].model}, Node ${process.version}, load ${loadavg()[0].toFixed(1)}.`,
  );
}

export function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

/** Returns the text for a cell, and makes the command exit with 1. */
export function failure(text: string): string {
  process.exitCode = 1;
  return text;
}

export function rounded(figure: number | undefined): string {
  return figure?.toLocaleString('en-US', { maximumSignificantDigits: 2 }) ?? failure('failed');
}
