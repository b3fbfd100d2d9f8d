// Runs the programs in the documents as readers would, in a project with the package.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { blocks, samples } from './documented-samples.js';
import { Background, run as runProgram } from './run-program.js';

const TUTORIAL = 'docs/start/first-hour.md';
/**
 * `prisma generate` checks that this file exists, without running it, and would otherwise fetch it from a server of
 * Prisma.
 */
const ENVIRONMENT = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
const run = (program, args, cwd) => runProgram(program, args, cwd, ENVIRONMENT);
/** Returns the path of an installed program. npx would take half a second to find it. */
const bin = (project, name) => join(project, 'node_modules', '.bin', name);

/** Returns the tools that the samples import, with their versions. */
export function packagesOfSamples() {
  return [...new Set(samples().flatMap((sample) => sample.packages))];
}

/**
 * Runs the samples of all pages, each in its own directory of a project with `packagesOfSamples`. TypeScript is compiled
 * first, as strictly as `options` say.
 */
export function runSamples(project, compiler, options) {
  const all = samples();
  const compilerOptions = {
    ...options,
    lib: ['es2022'],
    types: ['node'],
    experimentalDecorators: true,
    // Declarations of the tools name drivers that are not installed.
    skipLibCheck: true,
    noEmit: false,
  };
  // This comes before the commands, because Prisma's generator reads the kind of modules from it.
  writeFileSync(
    join(project, 'tsconfig.json'),
    JSON.stringify({ compilerOptions, include: ['samples'] }),
  );
  for (const { name, files, command } of all) {
    const directory = join(project, 'samples', name);
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, file)), { recursive: true });
      writeFileSync(join(directory, file), text);
    }
    if (command !== undefined) run(bin(project, command[0]), command.slice(1), directory);
  }
  run(process.execPath, [compiler, '-p', project], project);
  for (const { name } of all) {
    const environment = { ...ENVIRONMENT, NODE_ENV: 'development' };
    runProgram(process.execPath, ['sample.js'], join(project, 'samples', name), environment);
    console.log(`${name}: ran`);
  }
}

/** Returns the variables of each instance that the tutorial starts: those of its own line, and the exported ones. */
function variablesOfInstances() {
  const [commands] = blocks(`${TUTORIAL}#3-start-three-instances`, 'sh');
  const [exported, ...own] = commands
    .trim()
    .split('\n')
    .map((line) => Object.fromEntries(line.match(/\w+=\S+/g).map((pair) => pair.split('='))));
  return own.map((variables) => ({ ...exported, ...variables }));
}

/** Follows the tutorial: three instances of a service, whose leader is killed while guests book, and comes back. */
export async function runFirstHour(project) {
  const directory = join(project, 'first-hour');
  mkdirSync(directory);
  const [migration] = blocks(`${TUTORIAL}#2-write-the-service`, 'sh');
  const words = migration.match(/"[^"]*"|\S+/g).map((word) => word.replaceAll('"', ''));
  run(bin(project, 'quorate'), words.slice(words.indexOf('quorate') + 1), directory);
  for (const code of blocks(TUTORIAL, 'js')) {
    const [, file] = /^\/\/ (\S+\.mjs):/.exec(code) ?? [];
    if (file !== undefined) writeFileSync(join(directory, file), code);
  }
  const programs = [];
  const start = (file, variables) => {
    const program = new Background(process.execPath, [file], directory, variables);
    programs.push(program);
    return program;
  };
  try {
    const all = variablesOfInstances();
    const instances = all.map((variables) => start('booking.mjs', variables));
    for (const instance of instances) await instance.says('serving http');
    const guests = start('guests.mjs');
    await guests.says('100 seats');
    const { members } = JSON.parse(run(bin(project, 'quorate'), ['status', '--json'], directory));
    const { address } = members.find((member) => member.leader);
    const leader = all.findIndex(({ QUORATE_ADDRESS }) => QUORATE_ADDRESS === address);
    instances[leader].kill();
    await guests.ends();
    const back = start('booking.mjs', all[leader]);
    await back.says('serving http');
    const answer = await (await fetch(`http://127.0.0.1:${all[leader].PORT}`)).text();
    if (answer !== '500 seats are booked\n') throw new Error(`the restarted instance: ${answer}`);
    console.log(`${TUTORIAL}: its leader was killed, and 500 seats are booked`);
  } finally {
    for (const program of programs) program.kill();
  }
}
