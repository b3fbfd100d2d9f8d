import {
  type ByteReader,
  ByteWriter,
  DecodeError,
  type LogIndex,
  logIndex,
  type Term,
  term,
} from '../base/index.ts';

/** How one kind of value is written into a message, and read. */
export interface Field<T> {
  write(writer: ByteWriter, value: T): void;
  read(reader: ByteReader): T;
}

type Fields = Readonly<Record<string, Field<unknown>>>;
type ValueOf<F> = F extends Field<infer T> ? T : never;
type Optional<F extends Fields> = {
  [K in keyof F]: undefined extends ValueOf<F[K]> ? K : never;
}[keyof F];

/** Derives the type of a decoded object from its field definitions `F`. Fields that can be undefined are optional. */
export type Values<F extends Fields> = {
  readonly [K in Exclude<keyof F, Optional<F>>]: ValueOf<F[K]>;
} & { readonly [K in Optional<F>]?: ValueOf<F[K]> };

type Messages = Readonly<Record<string, readonly [code: number, fields: Fields]>>;

/** The union of all decoded messages that the definitions `M` describe. `type` is the message's name. */
export type MessageIn<M extends Messages> = {
  [K in keyof M]: { readonly type: K } & Values<M[K][1]>;
}[keyof M];

/** A field definition and its name. An object, because it is faster to destructure than a [name, field] array. */
interface NamedField {
  readonly name: string;
  readonly field: Field<unknown>;
}

function named(fields: Fields): readonly NamedField[] {
  return Object.entries(fields).map(([name, field]) => ({ name, field }));
}

function writeFields(
  writer: ByteWriter,
  fields: readonly NamedField[],
  values: Readonly<Record<string, unknown>>,
): void {
  for (const { name, field } of fields) field.write(writer, values[name]);
}

function readFields(
  reader: ByteReader,
  fields: readonly NamedField[],
  values: Record<string, unknown>,
): object {
  for (const { name, field } of fields) values[name] = field.read(reader);
  return values;
}

/** Combines named fields into one field that encodes an object by writing them in order. */
export function struct<F extends Fields>(fields: F): Field<Values<F>> {
  const all = named(fields);
  return {
    write: (writer, values) => writeFields(writer, all, values),
    // The cast is safe because each value has the type that its field reads.
    read: (reader) => readFields(reader, all, {}) as Values<F>,
  };
}

/** Encodes a value into a new buffer. */
export function encodeField<T>(field: Field<T>, value: T): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  field.write(writer, value);
  return writer.copy();
}

/** The messages that one side of a protocol sends. Maps each name to a type number and the fields in wire order. */
export class MessageTable<const M extends Messages> {
  readonly codes: { readonly [K in keyof M]: M[K][0] };
  readonly #names: string[] = [];
  readonly #fields: (readonly NamedField[])[] = [];

  constructor(messages: M) {
    const codes: Record<string, number> = {};
    for (const [name, [code, fields]] of Object.entries(messages)) {
      codes[name] = code;
      this.#names[code] = name;
      this.#fields[code] = named(fields);
    }
    // The cast is safe because `codes` now maps every message name to its type number.
    this.codes = codes as this['codes'];
  }

  write(writer: ByteWriter, message: MessageIn<M>): ByteWriter {
    writeFields(writer, this.#fields[this.codes[message.type]], message);
    return writer;
  }

  /** Reads the fields of a message. Returns undefined if the table has no message of this type number. */
  read(code: number, reader: ByteReader): MessageIn<M> | undefined {
    const fields = this.#fields[code];
    if (fields === undefined) return undefined;
    // The cast is safe because the name and the fields were looked up by the same type number.
    return readFields(reader, fields, { type: this.#names[code] }) as MessageIn<M>;
  }
}

/** Returns a field for a list, encoded as a count followed by the items. */
export function listOf<T>(item: Field<T>): Field<readonly T[]> {
  return {
    write: (writer, items) => {
      writer.safe(items.length);
      for (const each of items) item.write(writer, each);
    },
    read: (reader) => {
      const items: T[] = [];
      for (let count = readCount(reader); count > 0; count--) items.push(item.read(reader));
      return items;
    },
  };
}

/** Reads an item count. Each item takes at least 8 bytes, so an impossible count is refused before allocating. */
export function readCount(reader: ByteReader, count: number = reader.safe()): number {
  if (count > reader.remaining / 8)
    throw new DecodeError(`the message is too short for its ${count} items`);
  return count;
}

export const U32: Field<number> = {
  write: (writer, value) => writer.u32(value),
  read: (reader) => reader.u32(),
};
export const U64: Field<bigint> = {
  write: (writer, value) => writer.u64(value),
  read: (reader) => reader.u64(),
};
/** An 8-byte word that holds a safe integer. */
export const INTEGER: Field<number> = {
  write: (writer, value) => writer.safe(value),
  read: (reader) => reader.safe(),
};
export const INDEX: Field<LogIndex> = {
  write: INTEGER.write,
  read: (reader) => logIndex(reader.safe()),
};
/** The rest of the message. The bytes that are read share memory with the message. */
export const REST: Field<Uint8Array> = {
  write: (writer, bytes) => writer.raw(bytes),
  read: (reader) => reader.take(reader.remaining),
};
/** A length followed by that many bytes (a multiple of 8). Reading returns a view of the message, not a copy. */
export const SIZED_BYTES: Field<Uint8Array> = {
  write: (writer, bytes) => writer.safe(bytes.length).raw(bytes),
  read: (reader) => reader.take(reader.safe()),
};
/** An optional integer at the end of a message, which the other side may neither write nor read. */
export const INTEGER_IF_ANY: Field<number | undefined> = {
  write: (writer, value) => value !== undefined && writer.safe(value),
  read: (reader) => (reader.remaining > 0 ? reader.safe() : undefined),
};

export const TERM: Field<Term> = { write: INTEGER.write, read: (reader) => term(reader.safe()) };

/** A text that ends with NUL and is padded to whole words. */
export const TEXT: Field<string> = {
  write: (writer, text) => writer.text(text),
  read: (reader) => reader.text(),
};

/** The version number at the start of a format. Other versions are refused. `name` is used in error messages. */
export function format(name: string, version: number): Field<undefined> {
  return {
    write: (writer) => writer.safe(version),
    read: (reader) => {
      const found = reader.u64();
      if (found !== BigInt(version)) throw new DecodeError(`unknown ${name} format ${found}`);
    },
  };
}

/** Returns a boolean field that is `bytes` bytes wide. Only its first bit is used, and the others are reserved. */
export function flag(bytes: number): Field<boolean> {
  return {
    write: (writer, value) => writer.u8(value ? 1 : 0).zeros(bytes - 1),
    read: (reader) => (reader.bytes[reader.skip(bytes)] & 1) !== 0,
  };
}

/** Bytes that are zero, and ignored when they are read (W4). */
export function reserved(bytes: number): Field<undefined> {
  return { write: (writer) => writer.zeros(bytes), read: (reader) => void reader.skip(bytes) };
}
