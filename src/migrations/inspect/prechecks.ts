import type { AnyDatabase, CallOptions } from '../../client/public.ts';
import { QuorateError, shortened, type Value } from '../../common/base/index.ts';
import { checkPasses } from '../../common/migration-rules/index.ts';
import { firstKeyword, formatLiteral, splitStatements } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import type { Check } from '../steps.ts';

/** Result of running a pending migration's precondition query (`checks.before`) on the current data. */
export interface Precheck {
  readonly migration: string;
  /** Identifies the check to the user: its failure message, or its SQL if it has no message. */
  readonly check: string;
  /** 'unknown': the check is not a single query, or its SQL failed, perhaps because its table does not exist yet. */
  readonly outcome: 'passed' | 'failed' | 'unknown';
  /** The first rows that violate the check, or why its outcome is unknown; '' if the check passed. */
  readonly detail: string;
  /** Whether the check belongs to the next migration to run. If not, earlier migrations may still change the result. */
  readonly isNext: boolean;
}

const QUERIES = new Set(['SELECT', 'VALUES', 'WITH']);
const ROWS_SHOWN = 3;
const CHARACTERS_SHOWN = 200;

/**
 * Runs the `checks.before` of pending migrations on the node that `readFrom` names. Each check is wrapped in a SELECT,
 * so it cannot change anything. Throws QuorateError if the cluster fails, but not if a check does.
 */
export async function runPrechecks(
  database: AnyDatabase,
  migrations: Migrations,
  pending: readonly string[],
  call: CallOptions,
): Promise<readonly Precheck[]> {
  const found: Precheck[] = [];
  for (const [i, name] of pending.entries()) {
    for (const check of migrations.step(name)?.checks?.before ?? []) {
      const result = await runPrecheck(database, check, call);
      found.push({
        migration: name,
        check: check.message || check.sql,
        ...result,
        isNext: i === 0,
      });
    }
  }
  return found;
}

async function runPrecheck(
  database: AnyDatabase,
  { sql }: Check,
  call: CallOptions,
): Promise<Pick<Precheck, 'outcome' | 'detail'>> {
  const [query, ...more] = splitStatements(sql);
  if (query === undefined || more.length > 0 || !QUERIES.has(firstKeyword(query))) {
    return {
      outcome: 'unknown',
      detail: 'only a single SELECT, VALUES or WITH query can be checked in advance',
    };
  }
  try {
    const text = `select * from (${query.replace(/;\s*$/, '')}\n) limit ${ROWS_SHOWN + 1}`;
    const rows = await database.query<Record<string, Value>>(text, [], call);
    const values = rows.map((row) => Object.values(row));
    return checkPasses(values)
      ? { outcome: 'passed', detail: '' }
      : { outcome: 'failed', detail: shown(values) };
  } catch (error) {
    if (!(error instanceof QuorateError) || !isOfTheQuery(error)) throw error;
    return { outcome: 'unknown', detail: error.message };
  }
}

/** Whether the error comes from the check's SQL (a table that does not exist yet, say), and not from the cluster. */
function isOfTheQuery({ rawCode, retryable }: QuorateError): boolean {
  return rawCode !== undefined && !retryable;
}

function shown(rows: readonly (readonly Value[])[]): string {
  const lines = rows.slice(0, ROWS_SHOWN).map((row) => `(${row.map(formatLiteral).join(', ')})`);
  const text = `${lines.join(', ')}${rows.length > ROWS_SHOWN ? ', …' : ''}`;
  return shortened(text, CHARACTERS_SHOWN);
}
