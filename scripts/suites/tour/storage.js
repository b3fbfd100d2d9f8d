// Scenarios of the tour with one node inside this process.
import assert from 'node:assert/strict';
import { closeSync, constants, existsSync, openSync, readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';
import { freeAddress } from '../../../test/support/launch/free-port.js';
import { addNotes, expectNotes, RUNTIME, waitFor } from './site.js';

const FREQUENT_SNAPSHOTS = { snapshot: { threshold: 16, trailing: 4 } };
/** libuv's flag for opening a file without sharing it, as virus scanners do. Other systems have no such locks. */
const UNSHARED = process.platform === 'win32' ? 0x10000000 : 0;

const snapshotsIn = (dir) => readdirSync(dir).filter((name) => /^snapshot-.*\d$/.test(name));

/** Starts a node twice on one directory, and adds `count` rows each time. */
async function fillTwice(site, count, options) {
  const address = await freeAddress();
  for (const expected of [count, 2 * count]) {
    await site.withNode('data', { address, ...options }, async (db) => {
      await addNotes(db, count, 5_000);
      await expectNotes(db, expected);
    });
  }
}

export function restart(site) {
  return fillTwice(site, 2, {});
}

/** A node's first long query starts a reader thread. Their messages race, so the node is started several times. */
export async function longQuery(site) {
  const address = await freeAddress();
  const sql = `WITH RECURSIVE counter (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM counter LIMIT 200000)
    SELECT sum(n) AS total FROM counter`;
  for (let start = 0; start < 3; start++) {
    await site.withNode('data', { address }, async (db) => {
      assert.equal((await db.first(sql)).total, 20_000_100_000);
    });
  }
}

export async function snapshots(site) {
  await fillTwice(site, 60, FREQUENT_SNAPSHOTS);
  assert.notDeepEqual(snapshotsIn(site.path('data')), []);
}

export async function encryption(site) {
  const filled = fillTwice(site, 60, { ...FREQUENT_SNAPSHOTS, encryptionKey: '5e'.repeat(32) });
  if (RUNTIME !== 'Node') {
    await assert.rejects(filled, /lacks the cipher/);
    return `refused, because ${RUNTIME} lacks the cipher`;
  }
  await filled;
  for (const name of readdirSync(site.path('data')).filter((each) => /^\d/.test(each))) {
    assert.ok(!readFileSync(site.path('data', name)).includes('CREATE TABLE'), name);
  }
}

/** A scanner holds old snapshots for long, and a file that the node needs for a moment. */
export async function heldFiles(site) {
  const dir = site.path('data');
  const hold = (name) => openSync(site.path('data', name), constants.O_RDONLY | UNSHARED);
  const options = { address: await freeAddress(), ...FREQUENT_SNAPSHOTS };
  let count = 0;
  const writeUntil = (db, what, condition) =>
    waitFor(what, async () => {
      await addNotes(db, 4);
      count += 4;
      return condition();
    });
  await site.withNode('data', options, async (db) => {
    await writeUntil(db, 'a snapshot', () => snapshotsIn(dir).length > 0);
  });
  const [old] = snapshotsIn(dir);
  const needed = hold('quorate-floor');
  setTimeout(() => closeSync(needed), 2_000);
  await site.withNode('data', options, async (db, warnings) => {
    const held = hold(old);
    const isKept = () => warnings.some((text) => text.includes('could not delete a file'));
    const isGone = () => !existsSync(site.path('data', old));
    await writeUntil(db, 'an attempt to remove it', UNSHARED === 0 ? isGone : isKept);
    closeSync(held);
    await writeUntil(db, 'its removal', isGone);
    await expectNotes(db, count);
  });
}

/** `quorate dump` keeps the checkpoint open while it runs, and Windows refuses to replace an open file. */
export async function heldCheckpoint(site) {
  const address = await freeAddress();
  const checkpoint = site.path('data', 'quorate-checkpoint');
  let count = 0;
  await site.withNode('data', { address }, async (db, warnings) => {
    const writeUntil = (what, condition) =>
      waitFor(what, async () => {
        await db.execute('INSERT INTO note (body) VALUES (randomblob(2000000))');
        count++;
        return condition();
      });
    await writeUntil('a checkpoint', () => existsSync(checkpoint));
    const reader = openSync(checkpoint, 'r');
    const first = readFileSync(reader);
    const isReplaced = () => !readFileSync(checkpoint).equals(first);
    const isRefused = () => warnings.some((text) => text.includes('could not be replaced'));
    await writeUntil('the next checkpoint', () => isRefused() || isReplaced());
    closeSync(reader);
    await writeUntil('a checkpoint after the reader has gone', isReplaced);
  });
  await site.withNode('data', { address }, (db) => expectNotes(db, count));
}

/** More data than memory, so that pages are read from disk and an index is sorted in temporary files. */
export async function littleMemory(site) {
  const options = { address: await freeAddress(), memoryBytes: 32 * 2 ** 20 };
  await site.withNode('data', options, async (db) => {
    const insert = `WITH RECURSIVE counter (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM counter LIMIT 10000)
      INSERT INTO note (body) SELECT randomblob(800) FROM counter`;
    for (let part = 0; part < 5; part++) await db.execute(insert);
    await db.execute('CREATE INDEX note_by_body ON note (body)');
    await expectNotes(db, 50_000);
  });
}
