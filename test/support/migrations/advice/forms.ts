import type { Executor } from '../../../../src/client/public.ts';
import { splitStatements } from '../../../../src/common/sql/index.ts';
import { codeMigration, type Step, sqlMigration } from '../../../../src/migrations/index.ts';

type Kind = 'expand' | 'breaking' | 'contract';
type Form = (name: string, kind: Kind, sql: string, after?: string[]) => Step;

function asFunction(send: (tx: Executor, statements: string[]) => Promise<unknown>): Form {
  return (name, kind, sql, after) => {
    const statements = splitStatements(sql);
    const run = async (tx: Executor): Promise<void> => void (await send(tx, statements));
    return codeMigration(name, { kind, after, mayLoseRows: true, revision: 1, run });
  };
}

/** The ways in which a migration can send the same SQL. */
export const FORMS: Record<string, Form> = {
  SQL: (name, kind, sql, after) => sqlMigration(name, sql, { kind, after, mayLoseRows: true }),
  function: asFunction(async (tx, statements) => {
    for (const statement of statements) await tx.execute(statement);
  }),
  batch: asFunction((tx, statements) => tx.batch(statements)),
  script: asFunction((tx, statements) => tx.executeMultiple(statements.join(' -- a comment\n'))),
};
