import type { Database } from '../../../dist/index.js';

export const INSERT: string;
export function writeUntil(
  db: Database,
  name: string,
  ledger: Record<string, string>,
  isOver: () => boolean,
): Promise<void>;
