import { runCallback, type Transaction } from '../../client/index.ts';

const REMEDY =
  "in a TypeORM subscriber, write through event.manager instead of the DataSource or its repositories. An entity's listener has no manager, so move its write to a subscriber";

/** The events for which an open transaction waits before it can commit. */
const EVENTS = [
  ...['Insert', 'Update', 'Remove', 'SoftRemove', 'Recover'].flatMap((change) => [
    `Before${change}`,
    `After${change}`,
  ]),
  'Load',
  'AfterTransactionStart',
  'BeforeTransactionCommit',
];

/** Calls the listeners and subscribers of an event, and adds their promises to `result`. */
type Broadcast = (
  result: { readonly promises: Promise<unknown>[] },
  metadata?: { readonly listeners: readonly unknown[] },
  ...rest: unknown[]
) => void;

/** The part of a `QueryRunner` that calls subscribers. */
export interface Announcer {
  readonly broadcaster: object;
  readonly manager: { readonly connection: { readonly subscribers: readonly unknown[] } };
}

/**
 * Runs subscribers and entity listeners as callbacks of the runner's transaction, such as the one that `save()` begins.
 * Otherwise, a write that they await outside that transaction would commit once the transaction is rolled back for idling.
 */
export function watchSubscribers(
  runner: Announcer,
  transactionOf: () => Transaction | undefined,
): void {
  const { broadcaster } = runner;
  for (const event of EVENTS) {
    const name = `broadcast${event}Event`;
    const broadcast: Broadcast | undefined = Reflect.get(broadcaster, name);
    if (broadcast === undefined) continue;
    const watched: Broadcast = (result, metadata, ...rest) => {
      const announce = (): void => broadcast.call(broadcaster, result, metadata, ...rest);
      const transaction = transactionOf();
      const isHeard =
        runner.manager.connection.subscribers.length > 0 || metadata?.listeners.length;
      if (transaction !== undefined && isHeard) announceIn(transaction, result.promises, announce);
      else announce();
    };
    Reflect.set(broadcaster, name, watched);
  }
}

/** Replaces the promises that `announce` adds by one for the whole callback. What it throws is thrown at once. */
function announceIn(
  transaction: Transaction,
  promises: Promise<unknown>[],
  announce: () => void,
): void {
  const from = promises.length;
  let thrown: { readonly error: unknown } | undefined;
  const run = (): Promise<unknown> => {
    try {
      announce();
    } catch (error) {
      thrown = { error };
    }
    return Promise.all(promises.splice(from));
  };
  const ended = runCallback(transaction, run, REMEDY);
  // TypeORM awaits no promise once a subscriber has thrown.
  ended.catch(() => undefined);
  if (thrown !== undefined) throw thrown.error;
  promises.push(ended);
}
