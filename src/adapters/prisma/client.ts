import { watchTransactions } from '../connection/watch-transactions.ts';
import { PrismaQuorate, type PrismaQuorateOptions } from './factory.ts';

/** Prisma's own limits, of 2 and 5 s, can expire during a failover. */
const LIMITS = { maxWait: 30_000, timeout: 30_000 };

/**
 * Returns a `PrismaClient` on a Quorate database. `options` are those of its constructor. Unless they say otherwise, a
 * transaction may wait for 30 s, and run for as long.
 * @example const db = prismaClient(PrismaClient, { database });
 */
export function prismaClient<
  Client extends object,
  const Options extends object & { log?: unknown[] } = object,
>(
  PrismaClient: new (options: Options & { adapter: PrismaQuorate }) => Client,
  config: PrismaQuorateOptions,
  options?: Options,
): Client {
  const transactionOptions = { ...LIMITS, ...Object(options).transactionOptions };
  const all = { ...options, transactionOptions, adapter: new PrismaQuorate(config) };
  return watchTransactions(Reflect.construct(PrismaClient, [all]));
}
