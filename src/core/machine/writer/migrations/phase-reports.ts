/* Tells the consensus thread what a migration is doing. That thread can answer operators while this one runs SQL. */
import type { MigrationClaim, MigrationPhase } from '../../../../common/migration-rules/index.ts';
import type { PhaseReport } from '../../messages.ts';
import type { SchemaWork } from './schema-work.ts';

type Named = Pick<MigrationClaim, 'namespace' | 'name'>;

/** Reports a phase that ends with its request or transaction. Without `phase`, the migration has stopped. */
export function reportPhase(work: SchemaWork, claim: Named, phase?: string, progress = ''): void {
  post(work, claim, phase === undefined ? undefined : { phase, progress, isBatch: false });
}

/** Reports that a batch begins. Its phase goes on between requests. */
export function reportBatch(work: SchemaWork, claim: Named, phase: MigrationPhase): void {
  post(work, claim, { ...phase, isBatch: true });
}

function post({ state, job }: SchemaWork, claim: Named, doing: PhaseReport['doing']): void {
  const { namespace, name } = claim;
  const { request, database } = job.submit;
  const session = job.session.id;
  state.port.post({ kind: 'migration-phase', request, session, database, namespace, name, doing });
}
