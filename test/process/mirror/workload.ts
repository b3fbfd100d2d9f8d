import { type Random, randomBelow } from '../../../src/common/base/index.ts';
import { picker } from '../../support/picker.ts';
import type { Instance } from './instance.ts';
import type { Statement } from './mirror.ts';
import type { Tenant, Writer } from './tenant.ts';
import { drawLength, drawProse, drawValue, drawWord } from './values.ts';

/** Articles have the ids up to this one. */
const ARTICLES = 40;
const BATCH_BYTES = 4_000_000;
/** The lengths of the first documents, so that no seed lacks them. */
const EXTREME_LENGTHS = [0, 1, 10_001, 2 ** 20 + 1];

const PUT_DOCUMENT = 'insert or replace into document values (?, ?, ?, ?)';
const PUT_ARTICLE = `insert into article (id, prose, cover) values (?, ?, ?)
  on conflict do update set prose = excluded.prose, cover = excluded.cover`;

/** Draws what the application writes and reads. */
export class Workload {
  readonly #random: Random;
  readonly #pick: <T>(choices: readonly T[]) => T;

  constructor(random: Random) {
    this.#random = random;
    this.#pick = picker(random);
  }

  /** Gives a tenant its articles, and documents of at least `bytes`. */
  async fill(tenant: Tenant, bytes: number): Promise<void> {
    await tenant.commit(Array.from({ length: ARTICLES }, (_, i) => this.#putArticle(i + 1)));
    const lengths = [...EXTREME_LENGTHS];
    for (let total = 0; total < bytes;) {
      const batch: Statement[] = [];
      for (const end = Math.min(bytes, total + BATCH_BYTES); total < end;) {
        const length = lengths.shift() ?? drawLength(this.#random);
        batch.push(this.#putDocument(tenant, ++tenant.lastDocument, length));
        total += length;
      }
      await tenant.commit(batch);
    }
  }

  /** Commits a few changes, from the test's process or from one of the instances. */
  async write(tenant: Tenant, instances: readonly Instance[]): Promise<void> {
    const { client } = tenant;
    const writer = this.#pick<Writer>([
      (statements) => client.batch(statements),
      (statements) =>
        client.transaction(
          async (transaction) => {
            for (const statement of statements) await transaction.execute(...statement);
          },
          { retries: 10 },
        ),
      this.#writerIn(tenant, instances),
      this.#writerIn(tenant, instances),
    ]);
    await tenant.commit(this.#changes(tenant), writer);
  }

  /** Like `write`, but always from one of the instances, which do not wait for migrations. */
  async writeFromInstance(tenant: Tenant, instances: readonly Instance[]): Promise<void> {
    await tenant.commit(this.#changes(tenant), this.#writerIn(tenant, instances));
  }

  query(tenant: Tenant): string {
    const id = this.#documentOf(tenant);
    const [word, other] = [drawWord(this.#random), drawWord(this.#random)];
    return this.#pick([
      `select * from document where id = ${id}`,
      `select * from document where id between ${id} and ${id + 10} order by id`,
      `select id, substr(body, -77) as tail from document where id % 10 = ${id % 10} order by id`,
      `select id, revision from document where title = '${word}' order by id`,
      `select * from article where id % 10 = ${id % 10} order by id`,
      `select rowid, highlight(search, 0, '[', ']') as marked from search('${word}') order by rowid`,
      `select rowid, rank from search('${word}* OR ${other}') order by rank, rowid`,
    ]);
  }

  #writerIn(tenant: Tenant, instances: readonly Instance[]): Writer {
    const instance = this.#pick(instances);
    const mode = this.#pick(['write', 'concurrent'] as const);
    return (statements) => instance.transaction(tenant.name, statements, mode);
  }

  #changes(tenant: Tenant): Statement[] {
    return Array.from({ length: 1 + randomBelow(this.#random, 5) }, () => this.#change(tenant));
  }

  #change(tenant: Tenant): Statement {
    const id = this.#documentOf(tenant);
    const article = 1 + randomBelow(this.#random, ARTICLES);
    const update = (assignment: string, value: string | number): Statement => [
      `update document set ${assignment}, revision = ? where id = ?`,
      [value, tenant.revision + 1, id],
    ];
    return this.#pick<() => Statement>([
      () => this.#putDocument(tenant, ++tenant.lastDocument),
      () => this.#putDocument(tenant, id),
      () => update('title = ?', drawWord(this.#random)),
      () => update('body = substr(body, ?)', 2 + randomBelow(this.#random, 7)),
      () => ['delete from document where id = ?', [id]],
      () => this.#putArticle(article),
      () => [
        'update article set cover = (select body from document where id = ?) where id = ?',
        [id, article],
      ],
      () => ['delete from article where id = ?', [article]],
    ])();
  }

  #documentOf(tenant: Tenant): number {
    return 1 + randomBelow(this.#random, tenant.lastDocument);
  }

  #putDocument(tenant: Tenant, id: number, length?: number): Statement {
    const body = drawValue(this.#random, length);
    return [PUT_DOCUMENT, [id, drawWord(this.#random), body, tenant.revision + 1]];
  }

  #putArticle(id: number): Statement {
    const cover = drawValue(this.#random, drawLength(this.#random) % 100_000);
    return [PUT_ARTICLE, [id, drawProse(this.#random), cover]];
  }
}
