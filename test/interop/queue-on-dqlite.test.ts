import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { exerciseQueue } from '../support/queue/exercise.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('queue-on-dqlite');
const cNode = join(root, 'c-node');
const missing = await buildCNode(cNode);

test.skipIf(missing !== undefined && !interoperabilityRequired)(
  'a queue works with a leader that runs C dqlite',
  async () => {
    const node = NodeProcess.c(cNode, 1, await freePort(), join(root, 'node'));
    onTestFinished(async () => void (await node.stop('SIGKILL')));
    mkdirSync(node.directory);
    await node.start();
    await using db = connect({ servers: [node.address], database: 'app', timeoutMs: 120_000 });
    await exerciseQueue(db);
  },
);
