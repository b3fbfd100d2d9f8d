import { type PostgresArray, parse } from 'postgres-array';
import { compactJson } from './literals.ts';
import { looksLikeNumber } from './numbers.ts';
import { type Kind, refuse } from './types.ts';

/** Returns an element as JSON. */
export type ElementWriter = (text: string) => string;

const asString: ElementWriter = (text) => JSON.stringify(text);
const asNumber: ElementWriter = (text) =>
  looksLikeNumber(text) ? String(Number(text)) : refuse(`contains ${text}, which JSON cannot hold`);

/** Elements as `pg` gives them to the application. It leaves decimals as strings, since a number would round them. */
export const ELEMENT_WRITERS: Partial<Record<Kind, ElementWriter>> = {
  text: asString,
  decimal: asString,
  date: asString,
  time: asString,
  integer: (text) => (Number.isSafeInteger(Number(text)) ? text : asString(text)),
  float: asNumber,
  boolean: (text) => String(text === 't'),
  json: compactJson,
};

function parseArray(text: string): PostgresArray<string> {
  try {
    return parse(text);
  } catch {
    return refuse('is not an array such as {a,b}');
  }
}

function asJson(items: PostgresArray<string>, write: ElementWriter): string {
  const parts = items.map((item) => {
    if (item === null) return 'null';
    return typeof item === 'string' ? write(item) : asJson(item, write);
  });
  return `[${parts.join()}]`;
}

export function arrayAsJson(text: string, write: ElementWriter): string {
  return asJson(parseArray(text), write);
}

/** Converts a JSON array to TypeORM's `simple-array`, which splits at every comma and reads '' as no elements. */
export function withCommas(json: string): string {
  const items: unknown = JSON.parse(json);
  if (!Array.isArray(items)) return refuse('is not an array');
  const isPlain = (item: unknown): boolean =>
    typeof item !== 'object' && !String(item).includes(',');
  const joined = items.join();
  if (items.every(isPlain) && (joined !== '' || items.length === 0)) return joined;
  return refuse(
    'has an element that simple-array cannot hold. Use simple-json, and --store COLUMN=json',
  );
}
