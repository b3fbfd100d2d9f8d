import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { logIndex, PAGE_SIZE_BYTES, SeededRandom, term } from '../../common/base/index.ts';
import { encodeFrames } from '../../common/wire/index.ts';
import { DirectoryView, openLog } from '../log/index.ts';
import { bootstrapWithDatabases } from '../node/index.ts';
import { databaseImages } from './database-images.ts';
import { readDirectory } from './read-directory.ts';

/** Position of the number of pages in the header of a database. */
const SIZE_AT = 28;
const SNAPSHOT_INDEX = 10;

/** A page that differs from all others. Page 1 gives the size of its database. */
function page(name: string, number: number, pages: number, version: number): Uint8Array {
  const image = new Uint8Array(PAGE_SIZE_BYTES);
  image.set(new TextEncoder().encode(`${name} ${number} ${version}`), 200);
  if (number === 1) new DataView(image.buffer).setUint32(SIZE_AT, pages);
  return image;
}

function digest(images: readonly Uint8Array[]): string {
  return images.reduce((hash, image) => hash.update(image), createHash('sha256')).digest('hex');
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

test('each database gets its own pages of the snapshot, whatever happened to the other databases', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const model = new Map<string, Uint8Array[]>();
  const databases = ['remade', 'shrunk', 'deleted', 'grown', 'untouched'].map((name) => {
    const images = range(1, 150).map((number) => page(name, number, 150, 0));
    model.set(name, images);
    return { name, pages: 150, chunks: () => Readable.from(images) };
  });
  const index = logIndex(SNAPSHOT_INDEX);
  await bootstrapWithDatabases(disk.mount(), {
    id: 1n,
    address: '10.0.0.1:9000',
    index,
    databases,
  });

  const commands: Uint8Array[] = [];
  /** Writes page 1 and these others. A size of 0 deletes the database. */
  const write = (name: string, pages: number, numbers: readonly number[] = []): void => {
    const images = model.get(name) ?? [];
    const all = [1, ...numbers];
    for (const number of all) images[number - 1] = page(name, number, pages, commands.length + 1);
    commands.push(encodeFrames(name, all, (number, target) => target.set(images[number - 1])));
    if (pages === 0) model.delete(name);
    else model.set(name, images.slice(0, pages));
  };
  write('remade', 0);
  write('new', 3, [2, 3]);
  write('remade', 70, range(2, 70));
  write('shrunk', 65, [64]);
  write('shrunk', 67, [66, 67]);
  write('deleted', 0);
  write('grown', 200, [...range(60, 70), ...range(151, 200)]);
  const { log } = await openLog(disk.mount());
  const entries = commands.map((data) => ({ term: term(1), type: 'command', data }) as const);
  await log.persist([{ kind: 'append', first: logIndex(SNAPSHOT_INDEX + 1), entries }]);
  await log.close();

  const view = await DirectoryView.take(disk.mount());
  const content = await readDirectory(view);
  if (content.damage !== undefined) throw content.damage;
  const found = new Map<string, Uint8Array[]>();
  for await (const { database, images } of databaseImages(content)) {
    found.set(database.name, [...(found.get(database.name) ?? []), images]);
  }
  await view.close();
  const digests = (all: typeof model) => [...all].map(([name, images]) => [name, digest(images)]);
  expect(digests(found)).toEqual(digests(model));
  expect([...found.keys()]).toEqual(['shrunk', 'grown', 'untouched', 'new', 'remade']);
});
