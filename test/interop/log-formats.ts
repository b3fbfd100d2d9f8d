import { expect } from 'vitest';
import { openDisk } from '../../src/common/platform/index.ts';
import { findLog } from '../../src/core/log/index.ts';
import { eventually, type NodeProcess } from '../support/processes/processes.ts';

export const FORMAT_1 = ['--raft-log-format', '1'];

/** Returns the formats of the commands in the log of a node that is not running. */
export async function formatsIn(directory: string, encryptionKey?: string): Promise<number[]> {
  const { entries } = await findLog(await openDisk(directory, { existing: true, encryptionKey }));
  const commands = entries.filter(({ type }) => type === 'command');
  return [...new Set(commands.map(({ data }) => data[0]))];
}

/** Kills a node that runs with `FORMAT_1`, as soon as it says that older software can open its directory. */
export async function convertToFormat1(node: NodeProcess): Promise<void> {
  await eventually(
    'format 1',
    async () => node.output.includes('the Raft log is in format 1') || undefined,
  );
  await node.stop('SIGKILL');
  expect(await formatsIn(node.directory)).not.toContain(2);
}
