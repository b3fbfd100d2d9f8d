import type { Cluster } from '../../client/public.ts';
import { messageOf, must, QuorateError, TOKENS_DATABASE } from '../../common/base/index.ts';
import { filePages } from '../../core/pages/index.ts';
import { withEngine } from '../../host/index.ts';
import type { DatabaseFile } from '../files/database-file.ts';

/** Returns the names of the access tokens in a file of `TOKENS_DATABASE`, as far as SQLite can read them. */
export function tokensIn({ pages, readPage }: DatabaseFile): string[] {
  const names: string[] = [];
  try {
    withEngine((engine) => {
      const connection = engine.open(filePages(pages, readPage), { readOnly: true });
      const query = must(connection.prepare('select name from token order by name'));
      while (query.step()) names.push(query.text(0));
    });
  } catch (error) {
    // A damaged database must not keep the others from being restored.
    if (!(error instanceof QuorateError) || !error.code.startsWith('SQLITE_')) throw error;
  }
  return names;
}

/** Lists every restored token, since a backup knows nothing of later revocations. */
export function validTokenNotes(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  return [
    `these access tokens were restored, and are valid: ${names.join(', ')}. If one of them was revoked after the restored point in time, revoke it again with quorate token remove`,
  ];
}

/** Says which tokens of a source a running cluster has accepted. Never rejects, since the restore is committed. */
export async function restoredTokenNotes(
  cluster: Cluster,
  file: DatabaseFile,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  try {
    const valid = new Set((await cluster.tokens.list({ signal })).map(({ name }) => name));
    const revoked = tokensIn(file).filter((name) => !valid.has(name));
    const notes = validTokenNotes([...valid]);
    if (revoked.length === 0) return notes;
    return [
      ...notes,
      `these access tokens were NOT restored, because this cluster has revoked them or never had them: ${revoked.join(', ')}. To restore them anyway, delete the database ${TOKENS_DATABASE} first`,
    ];
  } catch (error) {
    return [
      `warning: the restored tokens could not be listed (${messageOf(error)}): run quorate token list`,
    ];
  }
}
