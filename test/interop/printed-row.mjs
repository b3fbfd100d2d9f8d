import { startNode } from '../../dist/app/quorate.js';

const node = await startNode({ temporary: true });
console.log(await node.database('app').first('SELECT 1 AS id'));
await node.close();
