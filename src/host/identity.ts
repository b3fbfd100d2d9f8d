import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Disk, decodeText, QuorateError, utf8 } from '../common/base/index.ts';
import { openDirectory } from './locked-disk.ts';
import { parseYaml, stringifyYaml } from './yaml-text.ts';

/** Identity of a directory's node, as go-dqlite stores it in `info.yaml` (disk-format.md §12.1). */
export interface Identity {
  readonly id: bigint;
  readonly address: string;
}

export const INFO = 'info.yaml';
/** Maximum size of `info.yaml` and similar files. They have a few lines, and damaged YAML parses in quadratic time. */
const TEXT_BYTES_MAX = 64 * 1024;

/** Reads `info.yaml`; undefined = there is none. Throws IDENTITY_DAMAGED if it cannot be understood. */
export async function readIdentity(disk: Disk): Promise<Identity | undefined> {
  const text = await readText(disk, INFO);
  if (text === undefined) return undefined;
  const info = await parseYaml(text);
  if (typeof info === 'object' && info !== null && 'ID' in info && 'Address' in info) {
    const { ID: id, Address: address } = info;
    if (typeof id === 'bigint' && id > 0n && typeof address === 'string' && address !== '') {
      return { id, address };
    }
  }
  throw new QuorateError(
    'IDENTITY_DAMAGED',
    `${disk.path}/${INFO} does not contain a valid ID and Address; correct the file and save it as UTF-8, using the id and address that quorate inspect or quorate cluster list shows for this node`,
  );
}

/** Returns the address of a data directory's node; undefined = it has no node. Throws IDENTITY_DAMAGED. */
export async function directoryAddress(
  dir: string,
  encryptionKey?: string,
): Promise<string | undefined> {
  const path = resolve(dir);
  const found = await stat(path).catch(() => undefined);
  // Return early if the directory is missing, because opening it would create it.
  if (found?.isDirectory() !== true) return undefined;
  const disk = await openDirectory({ dir: path, encryptionKey });
  return (await readIdentity(disk))?.address;
}

/** Replaces `info.yaml` atomically; durable when it resolves. */
export async function writeIdentity(disk: Disk, identity: Identity, name = INFO): Promise<void> {
  const text = await stringifyYaml({ Address: identity.address, ID: identity.id, Role: 0 });
  await replaceText(disk, name, text);
}

/** Reads a small text file. Returns '' if it is larger than 64 KiB or is not text, and undefined if it does not exist. */
export async function readText(disk: Disk, name: string): Promise<string | undefined> {
  const entry = (await disk.list()).find((file) => file.name === name);
  if (entry === undefined) return undefined;
  if (entry.sizeBytes > TEXT_BYTES_MAX) return '';
  const file = await disk.open(name, 'read');
  try {
    const bytes = new Uint8Array(entry.sizeBytes);
    const length = await file.read(0, bytes);
    return textOrNothing(bytes.subarray(0, length));
  } finally {
    await file.close();
  }
}

function textOrNothing(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch {
    return '';
  }
}

/** Replaces a small text file: writes a new one beside it, syncs it, renames it, and syncs the directory. */
export async function replaceText(disk: Disk, name: string, text: string): Promise<void> {
  const temporary = `tmp-${name}`;
  await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    await file.write(0, [utf8(text)]);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, name);
  await disk.syncDirectory();
}

/** Removes a file if it exists; durable when it resolves. */
export async function removeText(disk: Disk, name: string): Promise<void> {
  await disk.remove(name);
  await disk.syncDirectory();
}
