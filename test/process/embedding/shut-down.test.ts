import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { expect, test } from 'vitest';

/** Runs a process with a stand-in node and server, which print their calls. A timer would keep it alive for ever. */
function run(trigger: string) {
  const program = `
    import { shutDownOnSignal } from '${new URL('../../../dist/app/node-handle/shut-down.js', import.meta.url)}';
    let stopped;
    let closing = () => undefined;
    const node = {
      on: (_event, listener) => (stopped = listener),
      close: async ({ handover }) => {
        await closing();
        console.log('node', handover);
      },
    };
    const server = { close: (done) => setImmediate(() => done(console.log('server'))) };
    shutDownOnSignal(node, server);
    setInterval(() => undefined, 1000);
    ${trigger};`;
  const args = ['--input-type=module', '--eval', program];
  const { status, signal, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  return { status: status ?? signal, calls: stdout.trim().split('\n') };
}

test.each(['SIGTERM', 'SIGINT'])('%s closes the server, then the node, and exits', (signal) => {
  expect(run(`process.emit('${signal}')`)).toEqual({ status: 0, calls: ['server', 'node true'] });
});

test('a node that stops by itself ends the process with code 1', () => {
  expect(run('stopped()')).toEqual({ status: 1, calls: ['server', 'node false'] });
});

test('a hook that runs after the event exit, as those of signal-exit do, also runs during a lookup', () => {
  const hooked = `
    const { lookup } = await import('node:dns');
    const { emit } = process;
    process.emit = (event, ...rest) => {
      const result = emit.call(process, event, ...rest);
      if (event === 'exit') console.log('hook');
      return result;
    };
    closing = () => void lookup('localhost', () => undefined);
    process.emit('SIGTERM')`;
  expect(run(hooked)).toEqual({ status: 0, calls: ['server', 'node true', 'hook'] });
});

test('the copy of a signal that npm passes on is ignored, and a later signal ends the process', () => {
  const signal = "process.kill(process.pid, 'SIGTERM')";
  const pause = 'new Promise((resolve) => setTimeout(resolve, 50))';
  const copied = `closing = () => ${pause}; process.emit('SIGTERM'); setImmediate(() => ${signal})`;
  expect(run(copied)).toEqual({ status: 0, calls: ['server', 'node true'] });
  const hanging = `closing = () => new Promise(() => undefined); setInterval(() => ${signal}, 100)`;
  expect(run(hanging)).toEqual({ status: 'SIGTERM', calls: ['server'] });
});
