import {
  type ByteReader,
  type ByteWriter,
  COLUMN_TYPE,
  copyToShare,
  DecodeError,
  pad8,
  type Value,
} from '../../base/index.ts';
import { isInteger, writeBytes } from '../extension/value.ts';

/** Type codes of values in tuples and rows (client-protocol.md §6.1). */
export const WIRE_VALUE = { ...COLUMN_TYPE, unixTime: 9, iso8601: 10, boolean: 11 } as const;

/** Greatest number of parameters with an 8-bit count (schema 0). */
const PARAMETERS_SHORT_MAX = 255;
/** SQLite's default for the number of parameters of a statement. */
const PARAMETERS_MAX = 32_766;

/** Stands for parameters that cannot be decoded, as with an unknown value type. The request gets an error response. */
export const MALFORMED_PARAMETERS = 'malformed';
export type DecodedParameters = readonly Value[] | typeof MALFORMED_PARAMETERS;

/** Returns the schema for a request with this many parameters: 0 (8-bit count) or 1 (32-bit count). */
export function parameterSchema(count: number): 0 | 1 {
  return count <= PARAMETERS_SHORT_MAX ? 0 : 1;
}

function wireType(value: Value, exact: boolean): number {
  if (value === null || Number.isNaN(value)) return WIRE_VALUE.null;
  if (typeof value === 'string') return WIRE_VALUE.text;
  if (typeof value === 'object') return WIRE_VALUE.blob;
  if (typeof value === 'bigint') return WIRE_VALUE.integer;
  return !exact && isInteger(value) ? WIRE_VALUE.integer : WIRE_VALUE.float;
}

/**
 * Appends SQL parameters, if any. NaN is sent as NULL, and safe integers as integers (as floats with `exact`). Throws
 * RangeError for an integer outside 64 bits, a text with NUL, or over 255 parameters with `schema` 0 (8-bit count).
 */
export function writeTuple(
  writer: ByteWriter,
  values: readonly Value[],
  schema: number,
  exact = false,
): void {
  const count = values.length;
  if (count === 0) return;
  const start = writer.length;
  if (schema === 0) {
    if (count > PARAMETERS_SHORT_MAX)
      throw new RangeError(`${count} parameters are too many for a request of schema version 0`);
    writer.u8(count);
  } else writer.u32(count);
  for (const value of values) writer.u8(wireType(value, exact));
  writer.zeros(pad8(writer.length - start) - (writer.length - start));
  for (const value of values) writeTupleValue(writer, value, exact);
}

function writeTupleValue(writer: ByteWriter, value: Value, exact: boolean): void {
  if (value === null || Number.isNaN(value)) writer.safe(0);
  else if (typeof value === 'bigint') writer.i64(value);
  else if (typeof value === 'number') {
    if (!exact && isInteger(value)) writer.u64(BigInt(value));
    else writer.f64(value);
  } else if (typeof value === 'string') {
    if (value.includes('\0'))
      throw new RangeError(
        'a string parameter contains NUL, which the dqlite protocol cannot carry',
      );
    writer.text(value);
  } else writeBytes(writer, value);
}

/** Reads a blob as a view of the message. Its padding to 8 bytes may be missing if the blob ends the message. */
export function takeBlob(reader: ByteReader): Uint8Array {
  const length = reader.safe();
  const bytes = reader.take(length);
  reader.skip(Math.min(pad8(length) - length, reader.remaining));
  return bytes;
}

/**
 * Reads the SQL parameters at the end of a request. Integers become bigint, so that 1 can be told from 1.0. Returns
 * MALFORMED_PARAMETERS for an unknown value type or an impossible length. Throws DecodeError.
 */
export function readTuple(reader: ByteReader, schema: number): DecodedParameters {
  if (reader.remaining === 0) return [];
  const start = reader.offset;
  const count = schema === 0 ? reader.u8() : reader.u32();
  if (count > reader.remaining) {
    throw new DecodeError(`the message is too short for its ${count} parameters`);
  }
  if (count > PARAMETERS_MAX) return MALFORMED_PARAMETERS;
  const types = reader.take(count);
  const headerBytes = reader.offset - start;
  reader.skip(Math.min(pad8(headerBytes) - headerBytes, reader.remaining));
  const values: Value[] = [];
  for (let i = 0; i < count; i++) {
    const value = readTupleValue(reader, types[i]);
    if (value === undefined) return MALFORMED_PARAMETERS;
    values.push(value);
  }
  return values;
}

function readTupleValue(reader: ByteReader, type: number): Value | undefined {
  switch (type) {
    case WIRE_VALUE.integer:
      return reader.i64();
    case WIRE_VALUE.float:
      return reader.f64();
    case WIRE_VALUE.text:
    case WIRE_VALUE.iso8601:
      return reader.text();
    case WIRE_VALUE.blob: {
      const length = reader.u64();
      if (length > BigInt(reader.remaining)) return undefined;
      reader.offset -= 8;
      return copyToShare(takeBlob(reader));
    }
    case WIRE_VALUE.null:
      reader.skip(8);
      return null;
    case WIRE_VALUE.boolean:
      return reader.u64() === 0n ? 0n : 1n;
    default:
      return undefined;
  }
}
