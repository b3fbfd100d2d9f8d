import { expect, test } from 'vitest';
import { Deployments } from '../../../test/support/migrations/advice/deployments.ts';
import { story } from '../../../test/support/migrations/copies.ts';
import { NAMES, REBUILD, RUN_TWICE, TABLES } from '../../../test/support/migrations/second-run.ts';
import { codeMigration, defineMigrations, type Step, sqlMigration } from '../index.ts';

const ONE_NODE = { nodes: 1, addresses: 1 };
const FIRST = sqlMigration('1_tables', TABLES);
const REMEDY = 'DELETE FROM member WHERE role IS NOT NULL';
const mayLoseRows = ['role', 'member'];

function asFunction(sqlOf: () => string, revision = 1): Step {
  return codeMigration('2_change', {
    kind: 'breaking',
    revision,
    mayLoseRows,
    async run(tx) {
      await tx.executeMultiple(sqlOf());
    },
  });
}

const FORMS = {
  file: (sql: string) => sqlMigration('2_change', sql, { kind: 'breaking', mayLoseRows }),
  function: (sql: string, revision: number) => asFunction(() => sql, revision),
};

test.each(Object.entries(FORMS))(
  'a %s whose DROP is unclear stays applied, and its remedy works in old and new databases',
  (_, second) =>
    story(
      1,
      async (world) => {
        const unclear = `create table archive as select * from role; drop table role;
          create table role (id integer primary key); insert into role values (1), (2)`;
        const original = [FIRST, second(unclear, 1)];
        const corrected = [FIRST, second(unclear.replace('drop', `${REMEDY}; drop`), 2)];
        const [old, fresh] = [new Deployments(world, 'old'), new Deployments(world, 'fresh')];
        await old.run([FIRST]);
        await old.tool.execute('delete from member');
        expect(await old.run(original)).toBeUndefined();
        await old.tool.execute("insert into member values ('Cy', 1)");
        expect(await old.run(original)).toBeUndefined();

        expect((await fresh.run(original))?.message).toMatch(new RegExp(`${REMEDY}.*rerecord`));
        expect(await fresh.tool.first(NAMES)).toEqual({ names: 'Ada,Bob' });
        expect(await fresh.run(corrected)).toBeUndefined();
        expect(await fresh.tool.first(NAMES)).toEqual({ names: null });

        const { program } = defineMigrations({ entries: corrected });
        await old.operate('rerecord', `2_change=${program.entry('2_change')?.checksum}`);
        expect(await old.run(corrected)).toBeUndefined();
        expect(await old.tool.first(NAMES)).toEqual({ names: 'Cy' });
      },
      ONE_NODE,
    ),
);

test.each(Object.entries(RUN_TWICE))(
  'a function that relies on the actions of a DROP changes nothing: %s',
  (_, { sql }) =>
    story(
      2,
      async (world) => {
        const app = new Deployments(world, 'app');
        expect((await app.run([FIRST, asFunction(() => sql)]))?.message).toContain(
          'before the DROP',
        );
        expect(await app.tool.first(NAMES)).toEqual({ names: 'Ada,Bob' });
      },
      ONE_NODE,
    ),
);

test('a rebuild that has thrown after its DROP loses nothing in its next runs', () =>
  story(
    3,
    async (world) => {
      const app = new Deployments(world, 'app');
      let runs = 0;
      const entries = [
        FIRST,
        asFunction(() => (++runs === 1 ? REBUILD.replace('rename', 'mistake') : REBUILD)),
      ];
      await app.run(entries);
      expect(await app.run(entries)).toBeUndefined();
      expect(await app.tool.first(NAMES)).toEqual({ names: 'Ada,Bob' });
    },
    ONE_NODE,
  ));
