import { describe, expect, test } from 'vitest';
import { codeOf, EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { picker } from '../../../../test/support/picker.ts';
import {
  matchesInJavaScript,
  randomPattern,
  randomText,
} from '../../../../test/support/regexp-patterns.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { randomBelow, SeededRandom, SQLITE } from '../../../common/base/index.ts';
import { casefold, searchKey, searchWords } from '../../../common/unicode/public.ts';
import type { Connection } from '../connections/connection.ts';
import { effectsOf } from '../statements/bytecode.ts';
import { orSqlError } from '../statements/plain-connection.ts';
import { FUNCTION } from '../wasm/sqlite-exports.ts';
import { Matcher } from './regexp-matcher.ts';

const { writer: shared } = new EnginePair();
const MATCH = 'select ? regexp ?';

describe('the text keys', () => {
  test('are those of JavaScript, for texts of any length (U1)', () => {
    const long = [511, 512, 513, 30_000].flatMap((n) => ['A'.repeat(n), 'ẞÉ'.repeat(n)]);
    for (const text of ['', 'Łódź', 'A\0É', 'É\ufffd', '\u0301', '发票Ａ', ...long]) {
      const keys = rows(
        shared,
        'select quorate_casefold(?1), quorate_search_key(?1), quorate_search_words(?1)',
        text,
      );
      expect(keys).toEqual([[casefold(text), searchKey(text), searchWords(text)]]);
    }
  });

  test.each(['null', '9007199254740993', '1.0', "x''", "x'41'", "cast(x'41ff' as text)"])(
    'leave %s unchanged',
    (value) => {
      const shown = (sql: string): unknown => rows(shared, `select typeof(${sql}), hex(${sql})`);
      expect(shown(`quorate_search_key(${value})`)).toEqual(shown(value));
    },
  );

  test('work in every part of a schema, also for a connection that opens it later', () => {
    const k = new EnginePair();
    k.write(`create table t (a check (quorate_casefold(a) <> 'röot'), b as (quorate_search_key(a)));
      create unique index i on t (quorate_casefold(a)) where quorate_search_key(a) <> '';
      create view v as select quorate_search_key(a) as key from t; create table log (a);
      create trigger logs after insert on t begin insert into log values (quorate_casefold(new.a)); end`);
    const later = k.open({}, 'head');
    later.execute("insert into t values ('Émile'); vacuum; alter table t rename a to name");
    for (const name of ['ÉMILE', 'RÖOT'])
      expect(() => later.execute(`insert into t values ('${name}')`)).toThrow('constraint failed');
    expect(rows(later, 'select b, key, log.a from t, v, log')).toEqual([
      ['emile', 'emile', 'émile'],
    ]);
    expect(one(later, 'pragma integrity_check')).toBe('ok');
  });
});

describe('REGEXP', () => {
  test.each(seedsOr(5))('agrees with JavaScript, seed %i', (seed) => {
    const random = new SeededRandom(seed);
    for (let i = 0; i < 200; i++) {
      const pattern = randomPattern(random);
      for (let j = 0; j < 8; j++) {
        const text = randomText(random);
        const expected = Number(matchesInJavaScript(pattern, text));
        expect(Number(one(shared, MATCH, text, pattern)), `${pattern} on ${text}`).toBe(expected);
      }
    }
  });

  test.each(seedsOr(3))('counts repetitions as JavaScript does, seed %i', (seed) => {
    const random = new SeededRandom(seed);
    const pick = picker(random);
    const term = (): string => {
      const min = randomBelow(random, 6);
      const counts = pick([
        `{${min}}`,
        `{${min},}`,
        `{${min},${min + randomBelow(random, 4)}}`,
        '',
      ]);
      return pick(['a', 'b', '.', '[ab]', '[^a]']) + counts;
    };
    for (let i = 0; i < 200; i++) {
      const middle = pick([term() + term(), `(?:${term()}c){1,2}`, `(?:${term()}|${term()})`]);
      const pattern = pick(['', '^', 'c']) + term() + middle + pick(['', '$', 'c']);
      for (let j = 0; j < 8; j++) {
        const text = Array.from({ length: 3 * j }, () => pick([...'aaaabbc'])).join('');
        const expected = Number(matchesInJavaScript(pattern, text));
        expect(Number(one(shared, MATCH, text, pattern)), `${pattern} on ${text}`).toBe(expected);
      }
    }
  });

  test.each(['a{N}b', '[a-z]{0,N}b', 'a.{N,}b'])('works for %s in proportion to N', (form) => {
    const workFor = (n: number): number => {
      let work = 0;
      const report = (more: number): void => {
        work += more;
      };
      const matcher = new Matcher(form.replace('N', `${n}`), report);
      for (let row = 0; row < 5; row++) expect(matcher.test('a'.repeat(2 * n), report)).toBe(false);
      return work;
    };
    expect(workFor(3000)).toBeLessThan(11 * workFor(300));
  });

  test.each([
    ['alnum', /[\p{L}\p{N}]/u],
    ['alpha', /\p{L}/u],
    ['ascii', /./s],
    ['blank', /[ \t]/],
    ['cntrl', /\p{Cc}/u],
    ['digit', /\d/],
    ['graph', /[^\p{Cc} ]/u],
    ['lower', /\p{Ll}/u],
    ['print', /\P{Cc}/u],
    ['punct', /[\p{P}\p{S}]/u],
    ['space', /\s/],
    ['upper', /\p{Lu}/u],
    ['word', /\w/],
    ['xdigit', /\p{Hex_Digit}/u],
  ])('says how to write [[:%s:]]', (name, meaning) => {
    const refusal = orSqlError(() => one(shared, MATCH, 'a', `^[[:${name}:]]+`));
    const [, spelling] = / as (\S+\])/.exec(String(refusal)) ?? [];
    const ascii = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));
    const found = ascii.filter((each) => Number(one(shared, MATCH, each, spelling)) === 1);
    expect(found).toEqual(ascii.filter((each) => meaning.test(each)));
  });

  test('compiles each of many patterns only once', () => {
    let checks = 0;
    const { writer } = new EnginePair({}, { hooks: { progress: () => ++checks < 0 } });
    const checksFor = (patterns: number): number => {
      checks = 0;
      const sql = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 1000)
        select count(*) from n where 'text' regexp '(?:ab){100}' || (i % ${patterns})`;
      one(writer, sql);
      return checks;
    };
    expect(checksFor(20)).toBeLessThan(checksFor(1) + 20);
  });

  test('reads numbers and blobs as text, and gives NULL for NULL', () => {
    const sql =
      "12 regexp '^1.$', x'' regexp '^$', x'41' regexp 'A', null regexp 'a', 1 regexp null";
    expect(rows(shared, `select ${sql}`).flat().map(String).join()).toBe('1,1,1,null,null');
  });

  test('stays right when it has to forget its states', () => {
    const noise = String(one(shared, 'select hex(randomblob(4000))'));
    for (const end of ['0', '8']) {
      const text = `${noise}${end}${'F'.repeat(20)}x`;
      expect(Number(one(shared, MATCH, text, '[0-7].{20}x'))).toBe(end === '0' ? 1 : 0);
    }
  });

  test.each([
    ...String.raw`(a)\1 a(?=b) (?<!a)b (?<n>a) a(?i)b (?m)^a [[:alpha:]] \p{L} \Aa\z [\b] \y`.split(
      ' ',
    ),
    ...String.raw`a++ a{,3} a{2,1} *a ^* []a] [z-a] [\w-a] [a (a a) \ud83d \u{110000} \x4`.split(
      ' ',
    ),
    'a\\',
    '((a{999}){999}){999}',
    `(${'|'.repeat(999)}){999}`,
    '('.repeat(5000),
    'a'.repeat(10_001),
  ])('refuses pattern %#', (pattern) => {
    expect(() => one(shared, MATCH, 'a', pattern)).toThrow('REGEXP cannot use this pattern');
  });

  test('makes a write count as one that may take long', () => {
    const k = new EnginePair();
    k.write('create table t (a)');
    const isCostly = (value: string): boolean =>
      effectsOf(k.writer, `insert into t values (${value})`, 'names').hasCostlyOperation;
    expect(['? regexp ?', 'length(?)'].map(isCostly)).toEqual([true, false]);
  });

  test.each([
    "create index i on t (a) where a regexp 'x'",
    "create table u (a check (a regexp 'x'))",
    "alter table t add b check (b regexp 'x')",
    "alter table t add b as (a regexp 'x')",
    "alter table t add constraint c check (a regexp 'x')",
    "create view v as select a regexp 'x' from t; select * from v",
  ])('is refused in %s', (sql) => {
    const k = new EnginePair();
    k.write('create table t (a)');
    expect(() => k.writer.execute(sql)).toThrow(/unsafe use of regexp\(\), .* use GLOB/i);
    k.write("insert into t values ('x')");
    expect(Number(one(k.open(), "select a regexp 'x' from t"))).toBe(1);
  });

  test("never answers for another program's, and returns once that is dropped", () => {
    const k = new EnginePair();
    k.write('create table t (a); create table other (a)');
    const earlier = k.open({}, 'head');
    const matches = (on: Connection): number => Number(one(on, "select 'a' regexp 'a' from other"));
    k.write('insert into other values (1)', earlier);
    const { library, db } = k.writer;
    const foreign = library.sqlFunction('regexp', 2, FUNCTION.pure, () => undefined);
    library.link();
    library.addFunction(db, foreign);
    k.write("create index i on t (a) where a regexp 'x'");
    const connections = [earlier, k.open({}, 'head')];
    for (const connection of connections) {
      k.write('insert into other values (1)', connection);
      expect(() => connection.execute("insert into t values ('x')")).toThrow('unknown function');
      expect(() => matches(connection)).toThrow('uses the REGEXP of another program');
    }
    k.write('drop index i', earlier);
    expect(connections.map(matches)).toEqual([1, 1]);
  });
});

describe.each([
  ["hex(randomblob(5000)) regexp '[0-7].{12}x'", 0],
  ["printf('%.*c', 500000, 'a') regexp 'b'", 0],
  ["length(quorate_search_key(printf('%.*c', 50000, 'É')))", 50_000],
  ["length(quorate_casefold(printf('%.*c', 50000, char(769))))", 50_000],
])('during the one call of %s', (expression, result) => {
  test('the progress hook can stop it', () => {
    let calls = 0;
    const { writer } = new EnginePair({}, { hooks: { progress: () => ++calls === 20 } });
    expect(codeOf(() => one(writer, `select ${expression}`))).toBe(SQLITE.INTERRUPT);
    expect(calls).toBe(20);
  });

  test('the progress hook can use the functions on another connection', () => {
    let calls = 0;
    const progress = (): boolean => {
      const sql = "select quorate_casefold(zeroblob(1000000) || 'A') regexp '[0-7].{12}x|b'";
      if (++calls === 20) one(other, sql);
      return false;
    };
    const k = new EnginePair({}, { hooks: { progress } });
    const other = k.open();
    expect(Number(one(k.writer, `select ${expression}`))).toBe(result);
  });
});

test('a definition that was refused is refused again', () => {
  const { writer } = new EnginePair({}, { hooks: { definition: () => 'a member is too old' } });
  const sql = "create view v as select quorate_casefold('A')";
  for (let i = 0; i < 2; i++) expect(() => rows(writer, sql)).toThrow('too old');
});
