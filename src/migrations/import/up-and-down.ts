import { bareText, splitStatements, statementStart, tokens } from '../../common/sql/index.ts';
import type { FileNotice } from '../steps.ts';
import { isLiquibase } from './liquibase.ts';
import { folderError } from './text.ts';

const UP = new Set(['up', 'ups']);
const DOWN = new Set(['down', 'downs', 'undo', 'rollback', 'revert']);
/** Tools that put their own name into the marker comment, as in `-- +goose Up`. */
const TOOLS = new Set(['migrate', 'goose', 'micrate', 'rambler', 'dbmate']);
/** Filler words allowed in a comment that starts a file's up or down section, as in `-- begin down migration`. */
const FILLER_WORDS = new Set(
  'migration migrations section part script sql begin start transaction notransaction true false'.split(
    ' ',
  ),
);
/** Matches `-- Down: drop the table`, `-- Up Migration for users`. */
const EXPLAINED = /^--[^\p{L}]*(up|down)\s*(?:[^\p{L}\s]|migration\b)/iu;
/** Matches those of them that label a section. In `-- Down-payments` and `-- up() adds it`, the word is part of a remark. */
const LABEL = /^--[^\p{L}]*(?:up|down)(?:\s*:|\s+[^\p{L}\p{N}\s]|\s*migration\b)/iu;
/** Matches prose like `-- down payments`. After an `-- Up` with no `-- Down`, that is refused as ambiguous. */
const PROSE = /^--[^\p{L}]*down\b/iu;
/** The only marker of the tool tern. It separates the up part from the down part. */
const TERN = /^--[\s-]*create above \/ drop below/i;
const ATLAS_ARCHIVE = /^\s*--\s*atlas:txtar/i;
const ARCHIVED_FILE = /^--\s*(?:migration|down)\.sql\s*--$/;

/** How many characters of a statement a message quotes. */
const QUOTED_MAX = 80;

/** A comment that begins the up or down part of a file, or may do so. */
interface Mark {
  readonly way: 'up' | 'down' | 'prose';
  /** Whether the comment surely starts a section, as `-- +goose Down` does. A bare `-- undo` might name a table. */
  readonly certain: boolean;
  /** 'tool': a marker such as `-- migrate:down`. 'plain': one such as `-- Down Migration`. 'loose': it may be a remark. */
  readonly form: 'tool' | 'plain' | 'loose';
  readonly start: number;
  readonly text: string;
}

/** The up part of a file. */
export interface UpSection {
  readonly sql: string;
  /** What version 0.5.0 and earlier ones ran instead, if they took a remark for a marker. */
  readonly misreadSql?: string | undefined;
  /** Set if a remark may have been taken for a marker. `sql` is then what version 0.8.0 and earlier ones ran. */
  readonly doubt?: FileNotice | undefined;
}

/**
 * Removes the down part of a file that has an up and a down part, as dbmate, sql-migrate, node-pg-migrate, MyBatis and
 * others write them. A file without down statements is unchanged. Throws MIGRATION_FOLDER if the parts are ambiguous.
 */
export function withoutDownSection(source: string, text: string): UpSection {
  const all = isLiquibase(text) ? [] : marksOf(text);
  const marks = withoutRemarks(all);
  refuseAmbiguity(source, text, marks);
  const [sql, former] = [upPart(text, marks), upPart(text, all)];
  // If the two differ only in comments, the checksum stays the one that earlier versions compute.
  return sql === former || bareText(sql) === bareText(former)
    ? { sql: former, doubt: decidingRemark(text, marks) }
    : { sql, misreadSql: former };
}

/**
 * Where the down section is clearly marked, other comments mean nothing. In any other file a comment such as `-- rollback`
 * still begins that section, since running its statements would undo the migration.
 */
function withoutRemarks(all: readonly Mark[]): readonly Mark[] {
  const has = (form: Mark['form'], way: Mark['way']): boolean =>
    all.some((each) => each.form === form && each.way === way);
  const isMarked =
    has('tool', 'down') || (has('plain', 'down') && (has('tool', 'up') || has('plain', 'up')));
  if (!isMarked) return all;
  return all.filter(
    ({ form, way }) =>
      form === 'tool' || (form === 'plain' && !has('tool', way) && !has('tool', 'down')),
  );
}

function refuseAmbiguity(source: string, text: string, all: readonly Mark[]): void {
  const paired = all.some(({ way }) => way === 'up');
  const backs = all.filter(({ way }) => way === 'down');
  const prose = paired && backs.length === 0 ? all.find(({ way }) => way === 'prose') : undefined;
  const doubtful = prose ?? (paired ? undefined : backs.find(({ certain }) => !certain));
  if (doubtful === undefined || !hasStatements(text.slice(doubtful.start))) return;
  const fix =
    "mark the two sections with '-- Up' and '-- Down', or reword the comment if the statements below it should run";
  throw folderError(source, `${unclear(text, doubtful)}: ${fix}`);
}

/** Describes a comment such as `-- Down-payments`, if other statements run when it is taken for a remark. */
function decidingRemark(text: string, all: readonly Mark[]): FileNotice | undefined {
  const remarks = all.filter(mayBeRemark);
  if (remarks.length === 0) return undefined;
  const markers = all.filter((mark) => !remarks.includes(mark));
  const [asMarker, asRemark] = [all, markers].map((marks) =>
    splitStatements(upPart(text, marks)).map((each) => each.slice(statementStart(each))),
  );
  const differing = Array.from({ length: Math.max(asMarker.length, asRemark.length) }).findIndex(
    (_, i) => bareText(asMarker[i] ?? '') !== bareText(asRemark[i] ?? ''),
  );
  if (differing < 0) return undefined;
  const isSkipping = asRemark.length > asMarker.length;
  const first = (isSkipping ? asRemark : asMarker)[differing];
  const quoted = first.replaceAll(/\s+/g, ' ').slice(0, QUOTED_MAX);
  const way = isSkipping ? 'down' : 'up';
  const remark = remarks.find((each) => each.way === way) ?? remarks[0];
  return {
    code: 'T6',
    text: `${unclear(text, remark)}. Earlier versions of Quorate have ${isSkipping ? 'skipped' : 'run'} the statements that begin with "${quoted}"`,
    // Without the comment, `misreadSql` could not be derived, and the file would no longer match where it is applied.
    fix: "keep the comment, and add the line '-- migrate:down' where the down section starts, or at the end of the file if it has none",
  };
}

function mayBeRemark({ text }: Mark): boolean {
  return EXPLAINED.test(text) && !LABEL.test(text) && onlyDirection(text) === undefined;
}

function unclear(text: string, { start, text: comment, way }: Mark): string {
  const line = text.slice(0, start).split('\n').length;
  const section = way === 'up' ? 'an up' : 'a down';
  return `it is unclear whether the comment '${comment}' in line ${line} starts ${section} migration`;
}

function upPart(text: string, all: readonly Mark[]): string {
  const marks = all.filter(({ way }) => way !== 'prose');
  const parts = marks.map(({ way, start }, at) => ({
    way,
    text: text.slice(start, marks[at + 1]?.start),
  }));
  if (!parts.some((part) => part.way === 'down' && hasStatements(part.text))) return text;
  const up = parts.filter((part) => part.way === 'up').map((part) => part.text);
  return `${[text.slice(0, marks[0]?.start), ...up].join('').trimEnd()}\n`;
}

function hasStatements(text: string): boolean {
  return splitStatements(text).length > 0;
}

/**
 * Returns the up and down markers, which are comments on a line of their own. The same words in a string literal or
 * after a statement do not count.
 */
function marksOf(text: string): Mark[] {
  const archive = ATLAS_ARCHIVE.test(text);
  const marks: Mark[] = [];
  for (const { kind, start, end } of tokens(text)) {
    if (kind !== 'comment' || !text.startsWith('--', start)) continue;
    const lineStart = text.lastIndexOf('\n', start - 1) + 1;
    if (text.slice(lineStart, start).trim() !== '') continue;
    const comment = text.slice(start, end).trim();
    const way = wayOf(comment);
    if (way === undefined) continue;
    marks.push({
      way,
      form: formOf(comment),
      certain: archive || isOfTool(comment),
      start: lineStart,
      text: comment,
    });
  }
  return marks;
}

function wayOf(comment: string): Mark['way'] | undefined {
  if (TERN.test(comment)) return 'down';
  if (/^--\s*migration\.sql\s*--$/.test(comment)) return 'up';
  const explained = EXPLAINED.exec(comment)?.[1]?.toLowerCase();
  if (explained !== undefined) return explained === 'up' ? 'up' : 'down';
  const word = onlyDirection(comment);
  if (word !== undefined) return UP.has(word) ? 'up' : 'down';
  return PROSE.test(comment) ? 'prose' : undefined;
}

function formOf(comment: string): Mark['form'] {
  if (TERN.test(comment) || ARCHIVED_FILE.test(comment)) return 'tool';
  const word = onlyDirection(comment);
  if (word !== undefined && isOfTool(comment)) return 'tool';
  return (word === 'up' || word === 'down') && !comment.includes('(') ? 'plain' : 'loose';
}

/** Returns a comment's word for up or down, if it has no other words than fillers and the name of a tool. */
function onlyDirection(comment: string): string | undefined {
  const [word = '', ...more] = wordsOf(comment).filter(
    (each) => !TOOLS.has(each) && !FILLER_WORDS.has(each),
  );
  return more.length === 0 && (UP.has(word) || DOWN.has(word)) ? word : undefined;
}

function isOfTool(comment: string): boolean {
  const tool = /^--[\s-]*[+!@/]/.test(comment) || TERN.test(comment);
  return tool || wordsOf(comment).some((word) => TOOLS.has(word));
}

function wordsOf(comment: string): readonly string[] {
  return comment.toLowerCase().match(/\p{L}+/gu) ?? [];
}
