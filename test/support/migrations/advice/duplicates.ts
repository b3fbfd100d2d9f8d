import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { migrationsFromFolder } from '../../../../src/app/files/migration-files.ts';
import type { Step } from '../../../../src/migrations/index.ts';
import { story } from '../copies.ts';
import { count, Deployments } from './deployments.ts';

type Folder = Readonly<Record<string, string>>;

/** A file, with its number or its `idx`. */
interface Numbered {
  readonly number: number;
  readonly title: string;
  readonly sql: string;
}

const FILES = 5;

/**
 * A merge has put a second file with the same number, or `idx`, into a history that a database has applied. The last file needs
 * both. After the remedy, that database and a new one must end alike.
 */
export async function followDuplicate(seed: number): Promise<void> {
  const isJournal = seed % 2 === 0;
  const at = 1 + (seed % FILES);
  const applied = Array.from({ length: FILES }, (_, i): Numbered => {
    const sql =
      i === 0 ? 'create table t (c0)' : `alter table t add c${i} check (c${i} > c${i - 1})`;
    return { number: i + 1, title: `step${i}`, sql };
  });
  const merged = [
    ...applied.toSpliced(at, 0, { number: at, title: 'twin', sql: 'create table twin (a)' }),
    { number: FILES + 1, title: 'both', sql: 'create view v as select * from t, twin' },
  ];
  const folderOf = isJournal ? journal : numbered;
  await expect(read(folderOf(merged))).rejects.toThrow(
    isJournal
      ? 'number the entries consecutively in their listed order'
      : 'raise the numbers of the later files',
  );
  const advised = merged.map((each, i) => ({ ...each, number: i + 1 }));
  const [before, after] = [await read(folderOf(applied)), await read(folderOf(advised))];
  await story(
    seed,
    async (world) => {
      const [old, fresh] = [new Deployments(world, 'old'), new Deployments(world, 'fresh')];
      expect(await old.run(before)).toBeUndefined();
      for (const app of [old, fresh]) expect(await app.run(after)).toBeUndefined();
      expect(await old.rows()).toEqual(await fresh.rows());
      expect(await old.facts()).toEqual(expect.arrayContaining(await fresh.facts()));
    },
    { nodes: 1, addresses: 1 },
  );
  count('renumber');
}

function numbered(files: readonly Numbered[]): Folder {
  return Object.fromEntries(
    files.map(({ number, title, sql }) => [`000${number}_${title}.sql`, sql]),
  );
}

function journal(files: readonly Numbered[]): Folder {
  const entries = files.map(({ number, title }) => ({ idx: number, when: 1000, tag: title }));
  return {
    ...Object.fromEntries(files.map(({ title, sql }) => [`${title}.sql`, sql])),
    'meta/_journal.json': JSON.stringify({ dialect: 'sqlite', entries }),
  };
}

async function read(folder: Folder): Promise<Step[]> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-advice-'));
  try {
    for (const [name, text] of Object.entries(folder)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), text);
    }
    const list = await migrationsFromFolder(directory);
    return list.program.manifest.entries.flatMap(({ name }) => list.step(name) ?? []);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
