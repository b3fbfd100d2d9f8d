import type { Command } from './command.ts';
import { runDemo } from './demo/demo.ts';

export const demoCommand: Command = {
  name: 'demo',
  summary: 'show how a cluster of three survives the loss of its leader',
  usage: 'quorate demo [--keep]',
  description:
    'Starts three nodes on free ports of this computer, kills the leader while clients write, replaces a disk, and proves\n' +
    'that nothing was lost. All data is in a temporary directory, which goes at the end.',
  options: { '--keep': 'leave the cluster running at the end, until Ctrl-C' },
  examples: ['quorate demo', 'quorate demo --keep'],
  run: (input) => runDemo(input.has('keep')),
};
