import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { SeededRandom } from '../../common/base/index.ts';
import { DirectoryView } from '../log/index.ts';
import { databaseImages } from './database-images.ts';
import { readDirectory } from './read-directory.ts';

const ROOT = 'testdata/dirs';
const DIRECTORIES = readdirSync(ROOT).filter((name) => !name.endsWith('.json'));

interface Expected {
  readonly lastIndex: number;
  readonly databases: Record<string, { pages: number; sha256: string }>;
}

describe.each(DIRECTORIES)('the directory of a C node: %s', (name) => {
  const expected: Expected = JSON.parse(readFileSync(join(ROOT, name, 'expected.json'), 'utf8'));

  test('returns the databases, page by page, and stays unchanged', async () => {
    const simulated = new SimulatedDisk({ random: new SeededRandom(1) });
    const data = join(ROOT, name, 'data');
    for (const file of readdirSync(data))
      simulated.put(file, new Uint8Array(readFileSync(join(data, file))));
    const before = simulated.names().map((file) => [file, simulated.image(file)]);
    const view = await DirectoryView.take(simulated.mount());
    const content = await readDirectory(view);
    if (content.damage !== undefined) throw content.damage;
    expect(content.lastIndex).toBe(expected.lastIndex);
    const found: Record<string, { pages: number; sha256: string }> = {};
    for (const { name: database, pages } of content.databases) {
      const hash = createHash('sha256');
      const images = databaseImages(await readDirectory(view, { database }));
      let next = 1;
      for await (const chunk of images) {
        expect(chunk.first).toBe(next);
        next += chunk.images.length / 4096;
        hash.update(chunk.images);
      }
      expect(next).toBe(pages + 1);
      found[database] = { pages, sha256: hash.digest('hex') };
    }
    const told = Object.entries(expected.databases).map(([database, { pages, sha256 }]) => [
      database,
      { pages, sha256 },
    ]);
    expect(found).toEqual(Object.fromEntries(told));
    expect(simulated.names().map((file) => [file, simulated.image(file)])).toEqual(before);
  });
});
