import { codeOf } from '../../common/base/index.ts';
import { REQUIRED_RIGHTS, type Rights, whyForbidden } from '../../common/rights/index.ts';
import { type HttpContext, withDatabase } from '../http-context.ts';
import { badName } from './chosen-database.ts';

/** The errors which say that no database has this name. */
const NO_SUCH_DATABASE: ReadonlySet<string> = new Set([
  'DATABASE_NAME',
  'DATABASE_NOT_FOUND',
  'INVALID_ARGUMENT',
]);

/**
 * Checks a request that names no database. libSQL's server can take the name from the first label of `host`, but most
 * labels mean no database, as in db.example.com. Throws HttpError if this one names a database that has tables and that
 * the client may use, since the request would then run in the default database by mistake.
 */
export async function checkHostNamesNoDatabase(
  context: HttpContext,
  host: string | undefined,
  rights: Rights,
): Promise<void> {
  const { access, defaultDatabase, hasChosenDefault } = context;
  const label = hasChosenDefault ? undefined : access.foreignSubdomain(host ?? '');
  if (label === undefined || label === defaultDatabase) return;
  if (whyForbidden(rights, REQUIRED_RIGHTS.http.sql, label) !== undefined) return;
  if (!(await hasTables(context, label))) return;
  throw badName(
    `the request names no database, but its host name begins with that of the database ${label}. Host names do not choose a database here: end the client's URL with /${label}/ or /${defaultDatabase}/. If all clients use one database, you can start the node with --http-database ${defaultDatabase} (QUORATE_HTTP_DATABASE) instead`,
  );
}

async function hasTables(context: HttpContext, name: string): Promise<boolean> {
  try {
    const table = await withDatabase(context, name, (database) =>
      database.first('select 1 from sqlite_schema', [], { consistency: 'local' }),
    );
    return table !== undefined;
  } catch (error) {
    if (NO_SUCH_DATABASE.has(codeOf(error))) return false;
    throw error;
  }
}
