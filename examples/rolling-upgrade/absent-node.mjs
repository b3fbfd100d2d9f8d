// The host of the last instance is lost during an upgrade. Shows what an operator sees, and how to unblock the migration.
import { execFile } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Stage } from './runner/stage.mjs';

const run = promisify(execFile);
const CLI = fileURLToPath(new URL('../../bin/quorate.js', import.meta.url));

await Stage.play(async (stage) => {
  const [first, second, third] = stage.instances;
  /** Runs an operator's command, and shows its output. */
  const quorate = async (...args) => {
    const servers = `${first.address},${second.address}`;
    const words = ['migrate', ...args, '-s', servers, '-d', 'shop'];
    // Do not use spawnSync: the load generator runs in this process and must not be blocked.
    const { stdout, stderr } = await run(process.execPath, [CLI, ...words]);
    stage.say(
      `$ quorate ${words.map((word) => (word.includes(' ') ? `"${word}"` : word)).join(' ')}`,
    );
    stage.screen.say(`${stdout}${stderr}`);
  };

  await stage.upgrade(first, 'v2');
  await stage.upgrade(second, 'v2');
  stage.say(
    'the host of c3 is lost; c1 and c2 keep serving with the new code, and one migration waits',
  );
  await third.lose();
  await stage.until('the wait', ({ pending }) =>
    pending.some(({ blockedBy }) => blockedBy.length > 0),
  );
  await stage.pause(4);
  await quorate('status');

  stage.say('the operator decides that the migration need not wait for c3');
  await quorate('exclude', third.id, '--reason', 'its host is gone');
  await stage.until('the last migration', ({ pending }) => pending.length === 0);
  await quorate('status');
  await stage.pause(3);

  stage.say('c3 comes back after all, still with v1, and is refused before it serves any request');
  const refusal = await third.start('v1').catch((error) => error.message);
  if (!String(refusal).startsWith('SCHEMA_TOO_NEW')) throw new Error(`not refused: ${refusal}`);
  stage.say('with v2 it serves again');
  await third.start('v2');
  await stage.pause(3);
});
