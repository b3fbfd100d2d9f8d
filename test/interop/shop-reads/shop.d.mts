/** The requests of the shop, by name. Each takes a number from 1, which chooses its rows. */
export type Requests = Record<string, (n: number) => Promise<unknown>>;

export function schemaOf(sales: number): string;
export const PARTIAL_INDEX: string;
export function throughDrizzle(open: (schema: Record<string, unknown>) => unknown): Requests;
export function throughKysely(dialect: unknown): Requests;
export function throughPrisma(client: unknown): Requests;
export function throughTypeorm(typeorm: unknown, options: object): Promise<Requests>;
export function throughSql(
  prepare: (sql: string) => (...args: (string | number)[]) => unknown,
): Requests;
