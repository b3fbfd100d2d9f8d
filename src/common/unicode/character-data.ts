import {
  CASE_FOLDINGS,
  COMBINING_CLASSES,
  COMPOSITIONS,
  MARKED_LETTERS,
  OTHER_DECOMPOSITIONS,
} from './tables.ts';

/** The rows of a table by their first number, which is a code point. */
type Table = ReadonlyMap<number, readonly number[]>;

interface CharacterData {
  readonly foldings: Table;
  readonly classes: Table;
  readonly decompositions: Table;
  /** Composed characters by their second part, and then by their first. */
  readonly compositions: ReadonlyMap<number, ReadonlyMap<number, number>>;
  readonly markedLetters: Table;
}

let data: CharacterData | undefined;

/** Decodes the tables when they are first needed, so that a thread which sees only ASCII pays nothing. */
export function characterData(): CharacterData {
  data ??= decodeTables();
  return data;
}

function decodeTables(): CharacterData {
  const composed = decode(COMPOSITIONS);
  const compositions = new Map<number, Map<number, number>>();
  composed.forEach((parts, code) => {
    const byFirst = compositions.get(parts[1]) ?? new Map<number, number>();
    compositions.set(parts[1], byFirst.set(parts[0], code));
  });
  return {
    foldings: decode(CASE_FOLDINGS),
    classes: decode(COMBINING_CLASSES),
    decompositions: decode(OTHER_DECOMPOSITIONS, new Map(composed)),
    compositions,
    markedLetters: decode(MARKED_LETTERS),
  };
}

function decode(encoded: string, table = new Map<number, readonly number[]>()): Table {
  const row = [0, 0, 0, 0];
  for (const text of encoded.split(/\s/)) {
    const differences = text.split(',');
    for (let i = 0; i < differences.length; i++) row[i] += Number.parseInt(differences[i], 36);
    table.set(row[0], row.slice(1, differences.length));
  }
  return table;
}
