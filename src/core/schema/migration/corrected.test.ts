import { describe, expect, it } from 'vitest';
import { EnginePair } from '../../../../test/support/engine-pair.ts';
import {
  Backfill,
  Release,
  SchemaCluster,
  type Step,
} from '../../../../test/support/machine/schema-cluster.ts';
import { InternalSql } from '../../engine/connections/internal-sql.ts';
import { SchemaStore } from './store.ts';

describe('attempts are counted per version of the SQL', () => {
  const text = (sql: string): Step => ({ name: '0001', kind: 'expand', sql });
  const wrong = new Release(text('create table t (a,)'));
  const right = new Release(text('create table t (a)'));

  it('corrected SQL is tried although the earlier SQL was given up', () => {
    const cluster = new SchemaCluster();
    cluster.register('1', wrong);
    for (let i = 0; i < 3; i++) cluster.migrate(wrong, '0001');
    expect(cluster.look('select phase from __quorate_schema_state')).toBe('failed');
    const stuck = cluster.migrate(wrong, '0001');
    expect(stuck.code).toBe('MIGRATION_STUCK');
    expect(stuck.answer.message).toContain('syntax error');
    // A copy that leaves migrations to others is told as well.
    expect(cluster.register('3', wrong).answer).toMatchObject({
      namespaces: [{ stuck: expect.stringContaining('syntax error') }],
    });
    cluster.register('2', right);
    const other = new Release(text('create table t (a, a)'));
    cluster.register('2', other);
    expect(cluster.migrate(other, '0001').code).toBe('MIGRATION_FAILED');
    expect(cluster.look('select phase from __quorate_schema_state')).toBe('idle');
    expect(cluster.migrate(wrong, '0001').code).toBe('MIGRATION_STUCK');
    expect(cluster.migrate(right, '0001').code).toBe('done');
    expect(cluster.look('select count(*) from __quorate_schema_job')).toBe(0);
  });

  it('a failure that an instance reports is recorded only if an attempt has begun', () => {
    const cluster = new SchemaCluster();
    cluster.register('1', wrong);
    const claim = { namespace: 'app', name: '0001', manifest: wrong.program.digest, by: 'node-1' };
    const failed = { op: 'failed', ...claim, run: 'a', reason: '0001: no such file' };
    expect(cluster.ask(failed).code).toBe('done');
    expect(cluster.look('select count(*) from __quorate_schema_job')).toBe(0);
    cluster.begin(wrong, '0001', { session: 7 });
    cluster.world.send({ kind: 'close-session', session: 7 });
    expect(cluster.look('select error from __quorate_schema_job')).toMatch(
      /that requested it, node-1/,
    );
    expect(cluster.ask(failed).code).toBe('done');
    expect(cluster.look('select error from __quorate_schema_job')).toBe('0001: no such file');
  });
});

describe('the progress of a backfill belongs to its SQL', () => {
  const TABLE: Step = {
    name: '0001',
    kind: 'expand',
    sql: `create table t (id integer primary key, price, cents integer check (cents < 1000), twice as (cents * 2));
      create view dearest as select max(cents) as most from t;
      insert into t (id, price) values (1, 1), (2, 2), (3, 3), (4, 4), (5, 500);`,
  };
  const fill = (set: string, where = ''): Backfill => {
    const run = `update t set ${set} where id > :after and id <= :upto${where}`;
    return new Backfill('0002', { table: 't', key: 'id', rows: 2, run });
  };

  class BackfillRollout {
    readonly cluster = new SchemaCluster();
    release = new Release(TABLE);

    constructor(first: Backfill) {
      this.deploy(first);
      this.cluster.migrate(this.release, '0001');
    }

    deploy(backfill: Backfill): void {
      this.release = new Release(TABLE, backfill);
      this.cluster.register('1', this.release);
    }

    /** Runs batches until the backfill is applied or fails; returns the last code. */
    run(backfill: Backfill): string {
      for (;;) {
        const { code, answer } = this.cluster.batch(this.release, backfill);
        if (code !== 'done' || answer.complete === true) return code;
      }
    }

    get cents(): unknown {
      return this.cluster.look('select group_concat(cents) from (select cents from t order by id)');
    }
  }

  const mend = 'update t set price = 5 where id = 5';

  it('a failing step says for which keys, and is given up after three attempts', () => {
    const wrong = fill('cents = price * 100');
    const rollout = new BackfillRollout(wrong);
    for (let i = 0; i < 3; i++) expect(rollout.run(wrong)).toBe('MIGRATION_FAILED');
    const { code, answer } = rollout.cluster.batch(rollout.release, wrong);
    expect(code).toBe('MIGRATION_STUCK');
    expect(answer.message).toMatch(
      /0002: the backfill statement failed for keys after 4 up to 5: CHECK/,
    );
    expect(rollout.cents).toBe('100,200,300,400');
  });

  it('a corrected step begins at the first key', () => {
    const wrong = fill('cents = price * 100');
    const rollout = new BackfillRollout(wrong);
    rollout.run(wrong);
    const right = fill('cents = price');
    rollout.deploy(right);
    expect(rollout.run(right)).toBe('done');
    expect(rollout.cents).toBe('1,2,3,4,500');
  });

  it('an instance with the earlier SQL cannot take the backfill over again', () => {
    const wrong = fill('cents = price * 100');
    const rollout = new BackfillRollout(wrong);
    const before = rollout.release;
    rollout.cluster.batch(before, wrong);
    const right = fill('cents = price');
    rollout.deploy(right);
    rollout.cluster.batch(rollout.release, right);
    const late = rollout.cluster.batch(before, wrong);
    expect(late.code).toBe('MIGRATION_STUCK');
    expect(late.answer.message).toContain(
      'a newer build contains an edited version of this migration',
    );
    expect(rollout.run(right)).toBe('done');
    expect(rollout.cents).toBe('1,2,3,4,500');
  });

  it.each([
    ['reads what was written before', fill('cents = price * 2', ' and cents is null')],
    ['changes what it reads', fill('price = price * 2')],
    ['reads a column that is made of it', fill('cents = coalesce(twice, price)')],
    ['reads it through a view', fill('cents = (select most from dearest)')],
    [
      'says too little of what it does',
      fill('(cents) = (select max(price) from t where cents > 0)'),
    ],
  ])('a corrected step that %s needs a repair before it runs', (_, corrected) => {
    const wrong = fill('cents = price * 100');
    const rollout = new BackfillRollout(wrong);
    rollout.run(wrong);
    rollout.deploy(corrected);
    expect(rollout.run(corrected)).toBe('MIGRATION_STUCK');
    expect(rollout.cents).toBe('100,200,300,400');
    rollout.cluster.world.run(mend);
    rollout.cluster.control('repair', '0002');
    expect(rollout.run(corrected)).toBe('done');
  });

  it('after a repair the same SQL goes on where it was: nothing is done twice', () => {
    const add = fill('price = price + 1, cents = price * 10');
    const rollout = new BackfillRollout(add);
    for (let i = 0; i < 3; i++) expect(rollout.run(add)).toBe('MIGRATION_FAILED');
    rollout.cluster.world.run(mend);
    expect(rollout.run(add)).toBe('MIGRATION_STUCK');
    expect(rollout.cluster.control('repair', '0002').code).toBe('done');
    expect(rollout.run(add)).toBe('done');
    expect(rollout.cluster.look('select group_concat(price) from t')).toBe('2,3,4,5,6');
  });
});

describe('what release 1 has recorded', () => {
  const [one, two] = ['1', '2'].map((digit) => digit.repeat(64));

  function begun(...checksums: string[]) {
    const pair = new EnginePair();
    pair.writer.privileged = true;
    const sql = new InternalSql(pair.writer);
    SchemaStore.create(sql);
    for (const checksum of checksums) {
      const body = JSON.stringify({ entries: [{ name: '0002', kind: 'data', checksum }] });
      sql.rows("insert into __quorate_schema_manifest values (?1, 'app', ?2)", checksum, body);
    }
    pair.write(
      "insert into __quorate_schema_job (ns, name, attempts, after_key, done, total, error) values ('app', '0002', 3, 800, 800, 8, 'x')",
    );
    const store = new SchemaStore(sql, 'app');
    return { pair, job: store.job({ name: '0002', checksum: one }) };
  }

  it('a backfill that only one version of the SQL can have begun goes on', () => {
    const { job } = begun(one);
    expect(job.earlier).toMatchObject({ sameText: true });
    expect(job.progress).toEqual({ after: 800, done: 800, batches: 8 });
    expect(job.attempts.attempts).toBe(0);
  });

  it('earlier batches count as unknown if they may have run other SQL', () => {
    expect(begun(one, two).job.earlier).toMatchObject({ sameText: false, changed: true });
  });

  it('batches that a node of release 1 runs in between are noticed', () => {
    const { pair, job } = begun(one, two);
    job.putProgress({ after: 900, done: 900, batches: 9 }, { changed: true, writes: ['a'] });
    expect(job.earlier).toMatchObject({ sameText: true, writes: ['a'] });
    pair.write('update __quorate_schema_job set after_key = 1000, done = 1000, total = 10');
    expect(job.earlier).toMatchObject({ sameText: false, writes: undefined });
  });
});
