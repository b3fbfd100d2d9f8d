import { escapedForJson, isInt64, type Value } from '../../common/base/index.ts';
import { ProtocolError, recordOf, textOf } from './fields.ts';

const INTEGER = /^[+-]?\d{1,20}$/;
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** Reads a value of the protocol. Integers become bigints and floats numbers, so that 1 and 1.0 stay different. */
export function decodeValue(json: unknown): Value {
  const value = recordOf(json, 'a value');
  switch (value.type) {
    case 'null':
      return null;
    case 'integer':
      return decodeInteger(value.value);
    case 'float':
    // libSQL's backend for Django sends the type 'real' instead of 'float'.
    case 'real':
      if (typeof value.value === 'number') return value.value;
      throw new ProtocolError('the value of a float must be a number');
    case 'text':
      return textOf(value.value, 'a value of type text');
    case 'blob':
      return decodeBlob(textOf(value.base64, 'the base64 field of a blob'));
    default:
      throw new ProtocolError('the type of a value must be null, integer, float, text or blob');
  }
}

function decodeInteger(text: unknown): bigint {
  if (typeof text !== 'string' || !INTEGER.test(text)) {
    throw new ProtocolError('the value of an integer must be a string of decimal digits');
  }
  const integer = BigInt(text);
  if (isInt64(integer)) return integer;
  throw new ProtocolError(`the integer ${integer} does not fit into 64 bits`);
}

function decodeBlob(base64: string): Uint8Array {
  const digits = base64.replace(/=+$/, '').length;
  if (!BASE64.test(base64) || digits % 4 === 1) {
    throw new ProtocolError('the base64 field of a blob is not valid base64');
  }
  return new Uint8Array(Buffer.from(base64, 'base64'));
}

/** Returns the JSON of a value. Bigints become integers, and numbers floats. */
export function valueJson(value: Value): string {
  if (value === null) return '{"type":"null"}';
  switch (typeof value) {
    case 'bigint':
      return `{"type":"integer","value":"${value}"}`;
    case 'number':
      return `{"type":"float","value":${floatJson(value)}}`;
    case 'string':
      return `{"type":"text","value":"${escapedForJson(value)}"}`;
    default: {
      const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      return `{"type":"blob","base64":"${bytes.toString('base64').replace(/=+$/, '')}"}`;
    }
  }
}

/**
 * Formats a float as JSON. JSON has no infinity, and `JSON.stringify` would write null, so infinity becomes 1e999,
 * which every parser reads as infinity or refuses.
 */
export function floatJson(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '1e999';
  if (value === Number.NEGATIVE_INFINITY) return '-1e999';
  if (Object.is(value, -0)) return '-0.0';
  const text = String(value);
  return Number.isInteger(value) && !text.includes('e') ? `${text}.0` : text;
}
