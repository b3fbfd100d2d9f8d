// Runs Vitest with the given arguments, and ends with one plain line that every log reader understands. With
// `--summary` it prints only progress, counts by module and failures, and writes the whole output to build/test.log.
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const LOG = 'build/test.log';
/** Vitest's line for a finished file, such as ` ✓ |short| src/core/raft/raft.test.ts (2 tests) 87ms`. */
const FILE_LINE = /^ ([✓❯↓]) (?:\|\w+\| )?(\S+\.test\.ts) \((\d+) test/;
/** Vitest's heading above the failures. */
const FAILURES = /^⎯+ (Failed|Unhandled|Startup)/m;
/** The line of `count-files.js`. */
const COUNT_LINE = /^(\d+) files to run$/;
/** Without a terminal, progress is printed after this many files. */
const FILES_PER_LINE = 50;

const isSummary = process.argv.includes('--summary');
const args = process.argv.slice(2).filter((arg) => arg !== '--summary');
// Node reads the certificates that this variable names at each start, which takes longer than the rest of a short
// program. Only a test that installs packages needs them.
const { NODE_EXTRA_CA_CERTS: INSTALL_CA_CERTS = '', ...environment } = process.env;
// npx would take half a second of CPU time to find the program.
const vitest = fileURLToPath(new URL('../node_modules/vitest/vitest.mjs', import.meta.url));
// Vitest would otherwise choose its reporter by the environment.
const reporter = isSummary ? ['--reporter=default', '--reporter=./scripts/count-files.js'] : [];
const child = spawn(process.execPath, [vitest, 'run', ...reporter, ...args], {
  env: { ...environment, INSTALL_CA_CERTS, NO_COLOR: '1' },
  stdio: ['ignore', 'pipe', isSummary ? 'pipe' : 'inherit'],
});

let output = '';
let errorOutput = '';
let files = 0;
let failedFiles = 0;
let allFiles;
const testsByModule = new Map();

createInterface({ input: child.stdout }).on('line', (line) => {
  output += `${line}\n`;
  if (isSummary) countFile(line);
  else console.log(line);
});
child.stderr?.setEncoding('utf8').on('data', (text) => {
  errorOutput += text;
});

function countFile(line) {
  allFiles ??= COUNT_LINE.exec(line)?.[1];
  const [, result, file, tests] = FILE_LINE.exec(line) ?? [];
  if (file === undefined) return;
  const module = file.split('/').slice(0, -1).slice(0, 2).join('/');
  testsByModule.set(module, (testsByModule.get(module) ?? 0) + Number(tests));
  if (result === '❯') failedFiles++;
  const progress = `${++files} of ${allFiles} test files${failedFiles > 0 ? `, ${failedFiles} failed` : ''}`;
  if (process.stdout.isTTY) process.stdout.write(`\r${progress}`);
  else if (files % FILES_PER_LINE === 0) console.log(progress);
}

function printSummary(hasFailed) {
  mkdirSync('build', { recursive: true });
  writeFileSync(LOG, output + errorOutput);
  console.log('');
  for (const module of [...testsByModule.keys()].sort()) {
    console.log(`${String(testsByModule.get(module)).padStart(6)}  ${module}`);
  }
  if (hasFailed) console.log(errorOutput.slice(Math.max(0, errorOutput.search(FAILURES))));
  console.log(`${files} test files; their whole output is in ${LOG}`);
}

child.on('close', (code) => {
  if (isSummary) printSummary(code !== 0);
  const line = output.match(/^\s*Tests\s+(.*)$/m)?.[1] ?? '';
  const count = (word) => Number(line.match(new RegExp(`(\\d+) ${word}`))?.[1] ?? 0);
  const failed = code !== 0 && count('failed') === 0 ? 1 : count('failed');
  console.log(`${count('passed')} passed, ${failed} failed, ${count('skipped')} skipped`);
  process.exitCode = code ?? 1;
});
