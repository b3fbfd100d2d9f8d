import { ByteReader, ByteWriter, DecodeError, type Disk } from '../../../common/base/index.ts';
import { crc32, type Field } from '../../../common/wire/index.ts';
import { readSmall, SECTOR_BYTES, writeInPlace } from '../files/whole-file.ts';

const SUM_BYTES = 8;

/** Encodes a record and appends its CRC-32. */
export function encodeRecord<T>(fields: Field<T>, record: T): Uint8Array {
  const writer = new ByteWriter();
  fields.write(writer, record);
  return writer.safe(crc32(writer.finish())).finish();
}

/** Decodes a record. Returns undefined if its checksum is wrong or its content is invalid. */
export function decodeRecord<T>(fields: Pick<Field<T>, 'read'>, bytes: Uint8Array): T | undefined {
  const content = bytes.subarray(0, -SUM_BYTES);
  try {
    const sum = new ByteReader(bytes, content.length).safe();
    return sum === crc32(content) ? fields.read(new ByteReader(content)) : undefined;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** A file with one record, whose length never changes. */
export class RecordFile<T> {
  readonly name: string;
  readonly #fields: Field<T>;

  constructor(name: string, fields: Field<T>) {
    this.name = name;
    this.#fields = fields;
  }

  /** Returns undefined if there is no record that can be read. Throws DiskError. */
  async load(disk: Disk): Promise<T | undefined> {
    return decodeRecord(this.#fields, await readSmall(disk, this.name, SECTOR_BYTES));
  }

  /** Makes a record the durable content of the file. Throws DiskError. */
  store(disk: Disk, record: T): Promise<void> {
    return writeInPlace(disk, this.name, encodeRecord(this.#fields, record));
  }
}
