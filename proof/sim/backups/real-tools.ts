import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { keepLine } from '../../../src/backups/restore/keep-line.ts';
import { findRestorePoint } from '../../../src/backups/restore/restore-point.ts';
import { rollForward } from '../../../src/backups/restore/roll-forward.ts';
import { openSource, type RestoreTarget } from '../../../src/backups/storage/catalogue.ts';
import { decryptedPath } from '../../../src/backups/storage/encrypted-files.ts';
import {
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  SeededRandom,
} from '../../../src/common/base/index.ts';
import { Engine } from '../../../src/core/engine/index.ts';
import { filePages } from '../../../src/core/pages/index.ts';
import { Scheduler } from '../twins/scheduler.ts';
import type { BackupTools, Restored } from './tools.ts';

/** Restores with the product's own code, which needs real files. So it keeps a copy of the bucket in a directory. */
export class RealTools implements BackupTools {
  readonly #root = mkdtempSync(join(tmpdir(), 'quorate-sim-backups-'));
  readonly #copied = new Map<string, Uint8Array>();
  readonly #engine: Engine;

  constructor(module: WebAssembly.Module) {
    this.#engine = new Engine(module, { clock: new Scheduler(), random: new SeededRandom(1) });
  }

  gzip(bytes: Uint8Array): Uint8Array {
    return gzipSync(bytes, { level: 1 });
  }

  gunzip(bytes: Uint8Array): Uint8Array {
    return gunzipSync(bytes);
  }

  sha256(bytes: Uint8Array): string {
    return createHash('sha256').update(bytes).digest('hex');
  }

  async restore(
    objects: ReadonlyMap<string, Uint8Array>,
    encryptionKey: string | undefined,
    at?: RestoreTarget,
    cluster?: string,
  ): Promise<Restored> {
    const source = await openSource(this.#copy(objects), undefined, encryptionKey);
    const temporary = mkdtempSync(join(this.#root, 'restore-'));
    try {
      const { backup, stop, notes } = await findRestorePoint(
        { ...source, cluster },
        at,
        temporary,
        undefined,
      );
      const files: string[] = [];
      for (const { file, sha256 } of backup.manifest.databases) {
        const path = await source.storage.local(backup.folder.name, file, temporary);
        if (this.sha256(readFileSync(path)) !== sha256)
          throw new QuorateError('BACKUP_DAMAGED', `${path} is damaged`);
        files.push(await decryptedPath(path, temporary, encryptionKey));
      }
      const restored = stop ? Object.values(await rollForward(backup, files, stop)) : files;
      const ids = new Set(restored.flatMap((path) => this.#idsIn(readFileSync(path))));
      return {
        ids,
        notes,
        backup: backup.folder.name,
        time: (stop ?? backup.manifest).time,
        cluster: backup.manifest.cluster,
      };
    } finally {
      rmSync(temporary, { recursive: true });
    }
  }

  async keepLine(
    objects: ReadonlyMap<string, Uint8Array>,
    line: string,
  ): Promise<ReadonlyMap<string, Uint8Array>> {
    const { storage } = await openSource(this.#copy(objects), undefined);
    await keepLine(storage, line);
    const added = new Map<string, Uint8Array>();
    for (const folder of await storage.folderNames()) {
      for (const file of readdirSync(join(storage.url, folder))) {
        const key = `${folder}/${file}`;
        if (!objects.has(key)) added.set(key, readFileSync(join(storage.url, key)));
      }
    }
    for (const [key, bytes] of added) this.#copied.set(key, bytes);
    return added;
  }

  close(): void {
    rmSync(this.#root, { recursive: true });
  }

  #copy(objects: ReadonlyMap<string, Uint8Array>): string {
    const directory = join(this.#root, 'bucket');
    mkdirSync(directory, { recursive: true });
    for (const key of this.#copied.keys()) {
      if (objects.has(key)) continue;
      this.#copied.delete(key);
      const folder = dirname(key);
      const isEmpty = ![...this.#copied.keys()].some((other) => dirname(other) === folder);
      rmSync(join(directory, isEmpty ? folder : key), { recursive: true });
    }
    for (const [key, bytes] of objects) {
      if (this.#copied.get(key) === bytes) continue;
      mkdirSync(join(directory, dirname(key)), { recursive: true });
      writeFileSync(join(directory, key), bytes);
      this.#copied.set(key, bytes);
    }
    return directory;
  }

  #idsIn(bytes: Uint8Array): number[] {
    const pages = filePages(bytes.length / PAGE_SIZE_BYTES, (page, target) =>
      target.set(bytes.subarray((page - 1) * PAGE_SIZE_BYTES, page * PAGE_SIZE_BYTES)),
    );
    const connection = this.#engine.open(pages, { readOnly: true });
    const texts = (sql: string): string[] => {
      const statement = must(connection.prepare(sql));
      const found: string[] = [];
      while (statement.step()) found.push(statement.text(0));
      return found;
    };
    try {
      const [verdict] = texts('pragma integrity_check');
      if (verdict !== 'ok') throw new Error(`a restored database is damaged: ${verdict}`);
      return texts('select id from t').map(Number);
    } finally {
      connection.close();
    }
  }
}
