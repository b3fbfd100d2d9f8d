import { parseBytes } from './literals.ts';
import { looksLikeNumber } from './numbers.ts';
import { type Converter, type Kind, refuse } from './types.ts';

/** pgvector and JSON print `[1,2]`, and an array is `{1,2}`. */
const LIST = /^[[{](.*)[\]}]$/s;

/** Returns the converter for a vector column, which stores what `vector32` makes of a list of numbers. */
export function vectorConverter(kind: Kind, dimensions: number): Converter {
  return (text) => {
    const bytes = kind === 'bytes' ? parseBytes(text) : parseVector(text);
    const found = bytes.length / Float32Array.BYTES_PER_ELEMENT;
    if (found === dimensions) return bytes;
    return refuse(`has ${found} dimensions, but the column has ${dimensions}`);
  };
}

function parseVector(text: string): Uint8Array {
  const parts = LIST.exec(text)?.[1].split(',') ?? [''];
  const vector = Float32Array.from(parts, Number);
  if (parts.every(looksLikeNumber) && vector.every(Number.isFinite))
    return new Uint8Array(vector.buffer);
  return refuse('is not a vector of 32-bit floats such as [0.1,0.9]');
}
