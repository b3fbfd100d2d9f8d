import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { Namespace } from '../../support/namespaces/namespace.ts';
import { PROGRAM } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A node waits for a peer whose name no name server answers. Each lookup takes minutes, far longer than `stop` waits. */

const root = directoryForFile('hanging-resolver');
const ENTRY = new URL('../../../dist/index.js', import.meta.url).href;
const PEERS = ['127.0.0.1:9001', 'n2:9001'];
const NAME_SERVER = `require('node:dgram').createSocket('udp4', () => console.log('asked'))
  .bind(53, '127.0.0.1', () => console.log('listens'));`;
const APPLICATION = `import { shutDownOnSignal, startNode } from '${ENTRY}';
  shutDownOnSignal(await startNode({ dir: 'data', address: '${PEERS[0]}', peers: ${JSON.stringify(PEERS)} }));
  process.on('exit', () => console.log('exit listener'));
  console.log('started');`;

async function hostWithSilentNameServer() {
  const host = await Namespace.create();
  host.ip('link set lo up');
  const files = {
    'resolv.conf': 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n',
    'nsswitch.conf': 'hosts: files dns\n',
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(root, name), text);
    host.run(['mount', '--bind', join(root, name), `/etc/${name}`]);
  }
  const nameServer = host.start([process.execPath, '-e', NAME_SERVER], root);
  await nameServer.says('listens');
  return { host, nameServer };
}

describeWithHosts('a name server that does not answer', () => {
  const ifReplaceable = test.runIf('execve' in process);

  ifReplaceable('does not keep quorate start from stopping', async () => {
    const { host, nameServer } = await hostWithSilentNameServer();
    const flags = ['--dir', 'node', '--address', PEERS[0], '--peers', PEERS.join(), '--insecure'];
    const node = host.start([process.execPath, PROGRAM, 'start', ...flags], root);
    await nameServer.says('asked');
    expect(await node.stop()).toMatchObject({ code: 0 });
  });

  ifReplaceable('does not keep an application from stopping', async () => {
    const { host, nameServer } = await hostWithSilentNameServer();
    const application = host.start(
      [process.execPath, '--input-type=module', '-e', APPLICATION],
      root,
    );
    await Promise.all([nameServer.says('asked'), application.says('started')]);
    expect(await application.stop()).toMatchObject({ code: 0, stdout: 'started\nexit listener\n' });
  });
});
