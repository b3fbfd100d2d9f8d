import { foldCase, nameIn, tokens } from '../sql/index.ts';

const OPTION = /^--[ \t]*quorate:[ \t]*(.*?)\s*$/i;
const ASSIGNMENT = /^([\w.]+)[ \t]*=[ \t]*(.*)$/;

/** A comment such as `-- quorate: stallMs = 30000`. */
export interface OptionComment {
  /** All that follows `quorate:`. */
  readonly text: string;
  /** The option's name in lower case; '' if the comment has no assignment. */
  readonly key: string;
  readonly value: string;
  /** The comment's offset in the SQL. */
  readonly start: number;
}

/** Returns the comments that set options. */
export function optionComments(sql: string): OptionComment[] {
  const found: OptionComment[] = [];
  for (const { kind, start, end } of tokens(sql)) {
    if (kind !== 'comment') continue;
    const [, text] = OPTION.exec(sql.slice(start, end)) ?? [];
    if (text === undefined) continue;
    const [, key = '', value = ''] = ASSIGNMENT.exec(text) ?? [];
    found.push({ text, key: foldCase(key), value, start });
  }
  return found;
}

/** Returns the names in an option's value, such as `account, "order"`, without their quotes. */
export function listedNames(value: string): string[] {
  return value.split(/\s*,\s*/).flatMap((each) => (each === '' ? [] : nameIn(each)));
}
