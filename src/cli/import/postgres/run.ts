import { type CommandInput, UsageError } from '../../../settings/index.ts';

/** Runs `quorate import` for a URL of PostgreSQL. */
export function importFromPostgres(_input: CommandInput, _url: string): Promise<number> {
  throw new UsageError('this build cannot read from PostgreSQL');
}
