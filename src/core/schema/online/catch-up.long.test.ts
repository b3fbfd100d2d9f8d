import { describe, expect, it } from 'vitest';
import { contentOf, OnlineRun } from '../../../../test/support/machine/online-run.ts';
import {
  Backfill,
  Release,
  SchemaCluster,
} from '../../../../test/support/machine/schema-cluster.ts';
import { ABANDONED_MS } from '../../../common/migration-rules/index.ts';

const INDEX = 'create index tb on t (b)';
const DROP = 'alter table t drop column a';
/** Enough time between two batches for a period of `Pace` to need only eight of them. */
const TURN_MS = 2_500;

function series(rows: number): string {
  return `with recursive n(i) as (select 1 union all select i + 1 from n limit ${rows})`;
}

/** Four of these rows fit on a page. */
function insert(rows: number, id = 'null'): string {
  return `${series(rows)} insert into t select ${id}, i, hex(randomblob(8)), printf('%900s', i) from n;`;
}

function table(rows: number): string {
  return `create table t (id integer primary key, a int, b text, c text); ${insert(rows)}`;
}

function changeSchema(run: OnlineRun): void {
  run.write('create table other (a)');
  run.write('drop table other');
}

/** Runs the migration with these writes after each request, and returns the outcome and all answers. */
function beside(run: OnlineRun, writes: readonly string[], turnMs = 0) {
  const answers: OnlineRun['answer'][] = [];
  const outcome = run.finish(() => {
    answers.push(run.answer);
    for (const sql of writes) run.write(sql);
    run.world.clock.advance(turnMs);
    return answers.length > 400;
  });
  return { outcome, answers };
}

describe('an online migration (ML5)', () => {
  const below = '(select ifnull(max(id), 0) from t where id < 1e9) + i';
  it.each([
    ['inserts', INDEX, [insert(120)]],
    ['inserts below the last row', DROP, [insert(120, below)]],
    ['a queue', DROP, [insert(120), 'delete from t where id < (select min(id) + 120 from t)']],
    ['scattered updates', DROP, ['update t set b = random() where id % 16 = 0']],
  ])('ends beside %s, and its progress never falls back', (name, migration, writes) => {
    const last = name.includes('below') ? "insert into t (id, c) values (1e9, 'last')" : '';
    const run = new OnlineRun(table(1_500) + last, migration);
    const { outcome, answers } = beside(run, writes);
    expect(outcome).toBe('applied');
    const done = answers.map((answer) => Number(answer.done));
    expect(done).toEqual(done.toSorted((a, b) => a - b));
    expect(run.read(contentOf).integrity).toEqual(['ok']);
  });

  it('notices that the zero in a REAL column has changed its sign', () => {
    const run = new OnlineRun(`${table(1_500)} alter table t add r real default 0`, DROP);
    run.finish(() => Number(run.answer.done) > 500);
    run.write('update t set r = -0.0 where id = 1');
    expect(run.finish()).toBe('applied');
    expect(run.read((sql) => sql.rows('select r from t where id = 1'))).toEqual([[-0]]);
  });

  it('says what is left in each stage, and keeps its progress under a new leader', () => {
    const run = new OnlineRun(table(3_000), INDEX);
    run.finish(() => Number(run.answer.done) > 1_000);
    const { done, remaining } = run.answer;
    expect(Math.abs(Number(done) + Number(remaining) - 3_000)).toBeLessThan(30);
    run.changeLeader();
    const { answers } = beside(run, []);
    expect(answers[0].done).toBeGreaterThan(Number(done));
    const stages = answers.map(({ stage }) => stage).filter((each, i, all) => each !== all[i - 1]);
    expect(stages).toEqual(['copying', 'indexing', 'copying', 'comparing']);
  });

  it('does not compare the rows that are added after the comparison has begun', () => {
    const run = new OnlineRun('create table t (a, b); insert into t values (1, 2)', DROP, {});
    run.finish(() => run.answer.compare !== undefined);
    const more = `${series(21_000)} insert into t select i, i from n`;
    const outcome = run.finish(() => {
      if (run.answer.compare !== undefined) run.write(more);
      return Number(run.answer.done) > 70_000;
    });
    expect(outcome).toBe('applied');
  });

  it('is not given up while it removes the rows of a bulk DELETE', () => {
    const rows = `${series(30_000)} insert into t select i, i from n`;
    const limits = { entryPages: 32, transactionBytes: 768 * 4096 };
    const run = new OnlineRun(`create table t (a, b); ${rows}`, DROP, limits);
    run.stallMs = 1;
    run.finish(() => run.answer.compare !== undefined);
    run.write('delete from t where a > 1');
    expect(beside(run, [], TURN_MS).outcome).toBe('applied');
  });

  describe.each([
    ['the leader', (run: OnlineRun) => run.changeLeader()],
    ['the schema', changeSchema],
  ])('that is set back by changes of %s', (_, change) => {
    /** Changes it after every request, each of which takes `turnMs`. */
    function interrupted(run: OnlineRun, times: number, turnMs: number): string {
      let requests = 0;
      // On so slow a host, one batch cannot even look at all the leaves that are copied.
      run.world.clock.tickMs = 1;
      const outcome = run.finish(() => {
        run.world.clock.advance(turnMs);
        change(run);
        return ++requests === times;
      });
      run.world.clock.tickMs = 0;
      return outcome;
    }

    function copied(): OnlineRun {
      const run = new OnlineRun(table(800), DROP);
      run.finish(() => run.answer.compare !== undefined);
      return run;
    }

    it('fails once, leaves the table as it was, and ends when the changes do', () => {
      const run = copied();
      expect(interrupted(run, 100, 3 * TURN_MS)).toBe('MIGRATION_STUCK');
      expect(run.answer.message).toMatch(
        /^2: .* no further for 30\d s\. The leader or the schema has changed 4\d times .*: quorate migrate repair 2$/,
      );
      run.wait(ABANDONED_MS);
      expect(run.leftovers).toEqual([]);
      expect(run.cluster.look("select count(*) from pragma_table_info('t')")).toBe(4);
      expect(run.step()).toBe('MIGRATION_STUCK');
      run.repair();
      expect(run.finish()).toBe('applied');
    });

    it.each([
      ['many within a minute', 50, 900],
      ['a few in six minutes', 19, 20_000],
    ])('ends after %s', (_, times, turnMs) => {
      const run = copied();
      expect(interrupted(run, times, turnMs)).toBe('copying');
      expect(run.finish()).toBe('applied');
    });
  });

  describe('that writers outrun', () => {
    const EVERY_PAGE = 'update t set a = a + 1 where id % 4 = 0';

    function givenUp(): OnlineRun {
      const run = new OnlineRun(table(1_600), DROP);
      run.stallMs = 1_000;
      expect(beside(run, [EVERY_PAGE], TURN_MS).outcome).toBe('MIGRATION_STUCK');
      expect(run.answer.message).toMatch(
        /^2: .* the writes to t\. For 100 s, writes added about 4\d\d rows a second to its work, and its largest batches did 4\d\d\. Reduce the writes .* stallMs.*: quorate migrate repair 2$/,
      );
      return run;
    }

    it('fails once, leaves the table as it was, and ends with a higher stallMs', () => {
      const run = givenUp();
      run.wait(ABANDONED_MS);
      expect(run.leftovers).toEqual([]);
      expect(run.cluster.look("select count(*) from pragma_table_info('t')")).toBe(4);
      run.changeLeader();
      expect(run.step()).toBe('MIGRATION_STUCK');
      expect(run.answer.message).toContain('rows a second');
      run.stallMs = 4_000;
      run.repair();
      expect(beside(run, [EVERY_PAGE], TURN_MS).outcome).toBe('applied');
    });

    it('ends with fewer writes', () => {
      const run = givenUp();
      run.repair();
      expect(beside(run, [`${EVERY_PAGE} and id < 600`], TURN_MS).outcome).toBe('applied');
    });
  });
});

describe('a backfill (ML5)', () => {
  const FILL = new Backfill('2', {
    table: 't',
    key: 'id',
    rows: 10,
    run: 'update t set b = a where id > :after and id <= :upto and b is null',
    verify: 'select count(*) from t where b is null',
  });
  const add = (rows: number, b = 'null'): string =>
    `${series(rows)} insert into t (a, b) select i, ${b} from n`;

  function started(rows: number) {
    const cluster = new SchemaCluster();
    const sql = `create table t (id integer primary key, a, b); ${add(rows)}`;
    const release = new Release({ name: '1', kind: 'expand', sql }, FILL);
    cluster.register('node-1', release);
    cluster.migrate(release, '1');
    /** Returns the last answer, after at most `batches`. */
    const fillBeside = (write: string, stallMs: number, batches = 300) => {
      for (let left = batches; ; left--) {
        const { code, answer } = cluster.batch(release, FILL, { stallMs });
        if (code !== 'done' || answer.complete || left === 1) return { code, ...answer };
        cluster.world.run(write);
        cluster.world.clock.advance(TURN_MS);
      }
    };
    return { cluster, fillBeside };
  }

  it('catches up with inserts', () => {
    expect(started(50).fillBeside(add(25), 1_000)).toMatchObject({ complete: true });
  });

  it('is not hurried by inserts that need no filling', () => {
    expect(started(1_000).fillBeside(add(100, '1'), 80)).toMatchObject({ complete: true });
  });

  it('fails once if its largest batches are too small, and goes on with a higher stallMs', () => {
    const { cluster, fillBeside } = started(50);
    expect(fillBeside(add(25), 160)).toEqual({
      code: 'MIGRATION_STUCK',
      message: expect.stringMatching(/added about 10 rows a second .* did 8\. .*stallMs/),
    });
    expect(fillBeside(add(25), 1_000).code).toBe('MIGRATION_STUCK');
    cluster.control('repair', '2');
    expect(fillBeside(add(25), 1_000)).toMatchObject({ complete: true });
  });

  it('says why it repeats', () => {
    const answer = started(50).fillBeside('update t set b = null where id < 4', 1_000, 12);
    expect(answer).toMatchObject({ complete: false, stage: 'repeating', remaining: 3 });
  });
});
