// Measures the steps, shows their progress, and prints a row of the table for each.
import { globSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import process from 'node:process';
import { descendantCpuSeconds } from '../load/process-io.ts';
import { MEMBERS } from './cluster.mjs';

const LOOK_MS = 2_000;
const PROGRESS_MS = 20_000;
const COLUMNS = [
  'step',
  'time',
  'CPU of nodes',
  'CPU of commands',
  'peak memory, MB',
  'disk',
  'load',
  'notes',
];

export function printHeader() {
  console.log(`| ${COLUMNS.join(' | ')} |\n|${' --- |'.repeat(COLUMNS.length)}`);
}

/**
 * Runs `work`, and prints what it has cost. `work` may resolve to notes for its row, and may pass a description of its
 * progress to the function that it gets.
 */
export async function measure(cluster, title, work) {
  cluster.resetPeaks();
  const began = performance.now();
  const [nodesMs, allMs] = [cluster.cpuMs(), childrenCpuMs()];
  let diskBytes = usedBytes(cluster.dir);
  let progress;
  const looking = setInterval(() => {
    diskBytes = Math.max(diskBytes, usedBytes(cluster.dir));
  }, LOOK_MS);
  const showing = setInterval(async () => {
    const parts = [seconds(performance.now() - began), progress, ...(await longWork(cluster))];
    console.error(`  ${title}: ${parts.filter(Boolean).join('; ')}`);
  }, PROGRESS_MS);
  try {
    const notes = await work((description) => {
      progress = description;
    });
    const usedMs = cluster.cpuMs() - nodesMs;
    const cells = [
      title,
      seconds(performance.now() - began),
      seconds(usedMs),
      seconds(Math.max(0, childrenCpuMs() - allMs - usedMs)),
      cluster.peaks().join(', '),
      gigabytes(diskBytes),
      loadavg()[0].toFixed(0),
      notes ?? '',
    ];
    console.log(`| ${cells.join(' | ')} |`);
  } finally {
    clearInterval(looking);
    clearInterval(showing);
  }
}

/** Describes the long work that the running nodes report, such as a snapshot. */
async function longWork(cluster) {
  const ofMember = async (member) => {
    const { work } = await cluster.status(member);
    return work.map(
      ({ task, done, total }) => `n${member + 1} is ${task}, ${Math.round((100 * done) / total)}%`,
    );
  };
  const running = MEMBERS.filter((member) => cluster.nodes[member] !== undefined);
  return (await Promise.all(running.map((member) => ofMember(member).catch(() => [])))).flat();
}

function childrenCpuMs() {
  return 1_000 * descendantCpuSeconds(process.pid);
}

/** Returns the disk space that the files below a directory take. */
export function usedBytes(dir) {
  const blocksOf = (name) => statSync(`${dir}/${name}`, { throwIfNoEntry: false })?.blocks ?? 0;
  return globSync('**', { cwd: dir }).reduce((sum, name) => sum + 512 * blocksOf(name), 0);
}

export function gigabytes(bytes) {
  return `${(bytes / 1e9).toFixed(2)} GB`;
}

function seconds(ms) {
  return `${(ms / 1_000).toFixed(ms < 100_000 ? 1 : 0)} s`;
}
