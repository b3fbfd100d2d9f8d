export { checkBank, type Transfer } from './bank.ts';
export { type Claim, checkClaims } from './claims.ts';
export {
  checkChanges,
  checkCopy,
  checkKeyed,
  checkRuns,
  checkTurns,
  type KeyedAnswer,
  type ToldChange,
  type Turn,
} from './coordination.ts';
export { type Anomaly, BROKEN_BY, type Outcome } from './history.ts';
export { checkListAppend } from './list-append.ts';
export type { ListTransaction, Step } from './list-versions.ts';
export { checkOutcomes } from './outcome.ts';
export { checkRegister, type RegisterOperation } from './register.ts';
export { misfit } from './schema-fit.ts';
export { contractsIn, floorIn } from './schema-mirror.ts';
export { appliedOf } from './schema-step.ts';
export { EMPTY_VIEW, type SchemaView, type ViewMember, type ViewState } from './schema-view.ts';
export { SchemaWitness } from './schema-witness.ts';
export { checkSessions, type SessionOperation } from './session.ts';
export { checkSet, type SetAdd, type SetRead } from './set.ts';
export { checkStaleness, type VersionOperation } from './staleness.ts';
export { checkStatus, type RolloutStep, type Sighting } from './status-truth.ts';
