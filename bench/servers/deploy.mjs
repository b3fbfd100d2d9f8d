import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineMigrations } from 'quorate';

/**
 * Starts a release with these options of `connect`, waits for its migrations, and stops it. Returns the number of batches
 * that it has reported, and passes that number to `onBatch` meanwhile.
 */
export async function deploy(options, entries, onBatch = () => undefined) {
  let batches = 0;
  const onEvent = ({ kind }) => {
    if (kind === 'batch') onBatch(++batches);
  };
  const schema = { migrations: defineMigrations({ entries: [...entries] }), onEvent };
  const release = connect({ ...options, schema });
  try {
    await release.schema.ready();
    await untilNothingIsLeft(release);
    return batches;
  } finally {
    await release.close();
  }
}

/** The old rows are freed after the switch, which belongs to the cost. */
async function untilNothingIsLeft(db) {
  while (await db.first("SELECT 1 FROM sqlite_schema WHERE name GLOB '__quorate_online*'")) {
    await sleep(200);
  }
}
