import {
  breaksOlderCode,
  type ManifestEntry,
  olderParticipants,
  type SentStatement,
} from '../../../common/migration-rules/index.ts';
import type { SchemaStore } from './store.ts';

/** Returns the statements that older instances may still send; none if the migration waits for them to stop. */
export function olderStatements(
  store: SchemaStore,
  entry: ManifestEntry,
  statements: readonly SentStatement[],
): readonly SentStatement[] {
  if (statements.length === 0 || breaksOlderCode(entry)) return [];
  const older = olderParticipants(store.situation(), entry).map(({ manifest }) => manifest);
  const declarations = [...new Set(statements.map(({ declaration }) => declaration))];
  const wanted = declarations.filter((each) => older.includes(store.manifestOf(each)));
  return statements.filter(({ declaration }) => wanted.includes(declaration));
}
