import { must } from '../../../common/base/index.ts';
import type { Kind, Source } from '../values/index.ts';
import type { Snapshot } from './snapshot.ts';

const TYPES_BY_KIND: readonly (readonly [Kind, string])[] = [
  ['integer', 'int2 int4 int8 oid'],
  ['decimal', 'numeric money'],
  ['float', 'float4 float8'],
  ['boolean', 'bool'],
  ['bytes', 'bytea'],
  ['json', 'json jsonb'],
  ['instant', 'timestamptz'],
  ['local', 'timestamp'],
  ['date', 'date'],
  ['time', 'time'],
  ['text', 'text varchar bpchar name citext uuid inet cidr macaddr xml enum'],
];
export const KINDS: ReadonlyMap<string, Kind> = new Map(
  TYPES_BY_KIND.flatMap(([kind, types]) => types.split(' ').map((type) => [type, kind] as const)),
);

/** A type modifier is a length, or a precision and a scale, plus this. */
const MODIFIER_OFFSET = 4;
const SCALE_BITS = 0x7ff;
const SCALE_SIGN = 0x400;

const TYPES = `
  select oid, typname as name, format_type(oid, null) as "sqlName", typtype as form, typbasetype as base,
    typtypmod as modifier, typnotnull as "isRequired", typelem as element, typinput = 'array_in'::regproc as "isArray",
    array(select enumlabel::text from pg_enum where enumtypid = t.oid order by enumsortorder) as labels
  from pg_type as t`;

interface TypeRow {
  readonly oid: number;
  readonly name: string;
  readonly sqlName: string;
  /** d = domain, e = enum. */
  readonly form: string;
  readonly base: number;
  readonly modifier: number;
  readonly isRequired: boolean;
  readonly element: number;
  readonly isArray: boolean;
  readonly labels: readonly string[];
}

export interface ColumnType extends Source {
  /** The short name of the underlying type, such as `timestamptz` or `int4[]`, or `enum`. */
  readonly name: string;
  /** All names by which --store knows the type, the most specific first. */
  readonly names: readonly string[];
  /** The values of an enum. */
  readonly labels?: readonly string[];
  /** The most characters that a string may have. */
  readonly length?: number | undefined;
  /** Set for a domain that refuses NULL. */
  readonly isRequired?: boolean | undefined;
}

/** Returns a function that describes a type, given its OID and its modifier. */
export async function readTypes(
  snapshot: Snapshot,
): Promise<(oid: number, modifier: number) => ColumnType> {
  const types = new Map((await snapshot.rows<TypeRow>(TYPES)).map((row) => [row.oid, row]));
  function describe(oid: number, modifier: number): ColumnType {
    const type = must(types.get(oid));
    if (type.form === 'd') {
      const base = describe(type.base, type.modifier);
      const isRequired = type.isRequired || base.isRequired;
      return { ...base, names: [type.name, ...base.names], isRequired };
    }
    if (type.isArray) return arrayOf(describe(type.element, -1));
    if (type.form === 'e')
      return { kind: 'text', name: 'enum', names: [type.name, 'enum'], labels: type.labels };
    return plainType(type, modifier - MODIFIER_OFFSET);
  }
  return describe;
}

function arrayOf({ kind, name, names }: ColumnType): ColumnType {
  // The driver returns the elements of bigint[] as strings, like those of numeric[].
  const element = name === 'int8' ? 'decimal' : kind;
  return { kind: 'array', element, name: `${name}[]`, names: names.map((each) => `${each}[]`) };
}

function plainType({ name, sqlName }: TypeRow, size: number): ColumnType {
  const type = { kind: KINDS.get(name) ?? 'other', name, names: [name, sqlName] };
  if (size < 0) return type;
  if (name === 'varchar' || name === 'bpchar') return { ...type, length: size };
  if (name !== 'numeric') return type;
  // A negative scale rounds to tens or more, which leaves no decimal places either.
  return { ...type, scale: size & SCALE_SIGN ? 0 : size & SCALE_BITS };
}
