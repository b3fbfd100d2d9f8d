import type { Command } from './command.ts';
import { runDemo } from './demo/demo.ts';

export const demoCommand: Command = {
  name: 'demo',
  summary: 'show how a three-node cluster survives the loss of its leader',
  usage: 'quorate demo [--keep]',
  description:
    'Starts three nodes on free ports of this host, kills the leader while clients are writing, replaces a disk, ' +
    'and verifies that no data was lost. All data is in a temporary directory, which is removed at the end.',
  options: { '--keep': 'leave the cluster running at the end, until Ctrl-C' },
  examples: ['quorate demo', 'quorate demo --keep'],
  run: (input) => runDemo(input.has('keep')),
};
