import type { Value } from '../../../common/base/index.ts';

/**
 * What the values of a column mean. An `instant` has an offset, and a `local` time has none. `any` is a string or a blob
 * literal, and `other` is a type that SQLite has no counterpart for.
 */
export type Kind =
  | 'text'
  | 'any'
  | 'boolean'
  | 'bytes'
  | 'integer'
  | 'decimal'
  | 'float'
  | 'json'
  | 'array'
  | 'instant'
  | 'local'
  | 'date'
  | 'time'
  | 'other';

/** The values of a column, as PostgreSQL prints them with `DateStyle=ISO` and `bytea_output=hex`, or as a file has them. */
export interface Source {
  readonly kind: Kind;
  /** The number of decimal places, if the type fixes it. */
  readonly scale?: number | undefined;
  /** The kind of an array's elements. The array itself is in PostgreSQL's notation: `{1,2}`. */
  readonly element?: Kind | undefined;
  /** Set if nothing guarantees that the values are of this kind. */
  readonly isFile?: boolean;
  /** For the times of a file: values that the column has already, which show the format of the application. */
  readonly storedTimes?: readonly string[] | undefined;
}

/** Converts a value that is not NULL, or throws ValueRefusal. An integer is a bigint only if a number cannot hold it. */
export type Converter = (text: string) => NonNullable<Value>;

/** Called for each value that loses something, such as "cut to whole milliseconds". */
export type Count = (what: string) => void;

/** What the user has to decide before a column can be converted. Columns with the same problem have equal strings. */
export interface OpenChoice {
  readonly choice: string;
}

const SHOWN_LENGTH = 60;

/** A value cannot be stored exactly. The message continues a sentence that begins with the value. */
export class ValueRefusal extends Error {
  /** Returns the whole sentence. `column` is the column as --store names it: `table.column`. */
  about(text: string, column: string): string {
    const shown = text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text;
    return `${JSON.stringify(shown)} ${this.message.replaceAll('COLUMN', () => column)}`;
  }
}

export function refuse(reason: string): never {
  throw new ValueRefusal(reason);
}

export function ask(reason: string, formats: string): OpenChoice {
  return { choice: `${reason}. Choose with --store WHAT=${formats}` };
}

export const unchanged = (text: string): string => text;
