import { BoundedCache, ignoreFailure, PAGE_SIZE_BYTES } from '../../../../common/base/index.ts';
import type { SchemaRequest } from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { SchemaStore } from '../../../schema/index.ts';
import type { MachineDatabase } from '../machine-database.ts';
import { replaceWithImage } from '../restore/restore-executor.ts';
import { forEachTemplate } from './migration-attempts.ts';
import { rightsOf } from './schema-rights.ts';
import type { SchemaWork } from './schema-work.ts';

const IMAGES_BYTES = 16 * 1024 * 1024;

/** A new database that nothing has changed but the registrations and SQL migrations of one instance. */
interface Replay {
  /** That instance and its rights. */
  readonly owner: string;
  /** The `boot` of its first registration. An instance that opens the database a second time may bring other migrations. */
  readonly boot: string;
  /** The database's version after the last of these requests. Any other write ends the replay, since it changes this. */
  readonly change: number;
  /** What the result depends on; undefined until the first migration. */
  readonly key: string | undefined;
}

type Migrate = SchemaRequest<'migrate'>;

/**
 * Spares new tenants their migrations. The leader keeps in memory what these have made of one new tenant, before anybody
 * else has written to it, and gives the next ones those pages. It never copies the template, which may have rows of its own.
 * An image is kept only if another run would give the same: the instance vouches for its list (`replay`), no SQL has used
 * the time, and the template's migration tables have not changed since.
 */
export class TenantImages {
  readonly #replays = new WeakMap<MachineDatabase, Replay>();
  readonly #images = new BoundedCache<string, Uint8Array>(IMAGES_BYTES);

  /** Answers a request with `perform`, or with an image if it is the first migration of a new tenant. */
  answer(work: SchemaWork, request: SchemaRequest, perform: () => object): object {
    const { database, state } = work;
    const replay = this.#continued(work, request);
    if (replay === undefined) return perform();
    let { key } = replay;
    if (key === undefined && request.op === 'migrate') {
      key = keyOf(work, request);
      if (key === undefined) return perform();
      const copied = this.#copy(work, request, key);
      if (copied !== undefined) return copied;
    }
    const { timeUses } = state.engine;
    const answer = perform();
    if (state.engine.timeUses !== timeUses) return answer;
    this.#replays.set(database, { ...replay, change: database.store.head.change, key });
    if (key !== undefined && canServe(answer)) this.#keep(database, key);
    return answer;
  }

  /** Returns the replay that this request begins or continues, if any. */
  #continued({ database, job }: SchemaWork, request: SchemaRequest): Replay | undefined {
    const sender = senderOf(request);
    if (sender === undefined) return undefined;
    const owner = JSON.stringify([sender, rightsOf(job)]);
    const { pages, change } = database.store.head;
    const boot = request.op === 'register' ? request.participant.boot : undefined;
    if (pages === 0 && boot !== undefined) return { owner, boot, change, key: undefined };
    const replay = this.#replays.get(database);
    if (replay?.owner !== owner || replay.change !== change) return undefined;
    return boot === undefined || boot === replay.boot ? replay : undefined;
  }

  #keep({ store }: MachineDatabase, key: string): void {
    const { head } = store;
    if (head.pages * PAGE_SIZE_BYTES > IMAGES_BYTES) return;
    const image = new Uint8Array(head.pages * PAGE_SIZE_BYTES);
    for (let page = 1; page <= head.pages; page++)
      store.copyPage(head, page, image, (page - 1) * PAGE_SIZE_BYTES);
    this.#images.set(key, image, image.length);
  }

  /** Returns undefined if there is no image, or if a limit refuses it. The migrations then run, and report their own error. */
  #copy(work: SchemaWork, request: Migrate, key: string): object | undefined {
    const image = this.#images.get(key);
    if (image === undefined) return undefined;
    try {
      const nowMs = work.state.clock.wallMs();
      const [first, ...others] = replaceWithImage(work, image, (sql) => adopt(sql, request, nowMs));
      return { outcome: 'applied', ...first, alsoApplied: others };
    } catch (error) {
      ignoreFailure(error);
      return undefined;
    }
  }
}

/** Returns the instance that has sent a request which a replay may have. A migration that is a function is none. */
function senderOf(request: SchemaRequest): string | undefined {
  if (request.op === 'register') return request.participant.id;
  const { op } = request;
  return op === 'migrate' || op === 'batch' || op === 'repeat' ? request.by : undefined;
}

/** Whether this is the answer to a registration, and says that the database has the migrations that the instance needs. */
function canServe({ namespaces }: { namespaces?: readonly { canServe: boolean }[] }): boolean {
  return namespaces?.every((each) => each.canServe) === true;
}

/** With the rights in the key, no token can give an image to the databases of another. */
function keyOf(work: SchemaWork, { replay }: Migrate): string | undefined {
  if (replay === undefined) return undefined;
  const templates: string[][] = [];
  forEachTemplate(work, (sql) =>
    templates.push(...sql.texts`select hex(token) from __quorate_schema_fence`),
  );
  return templates.length > 0 ? JSON.stringify([replay, templates, rightsOf(work.job)]) : undefined;
}

/** Records the image's migrations as applied by this request, and returns them in order. The instance then registers again. */
function adopt(sql: InternalSql, { run, by, release }: Migrate, nowMs: number): object[] {
  sql.rows`update __quorate_schema_history set run_id = ${run}, by_participant = ${by},
    release = ${release}, started_ms = ${nowMs}, finished_ms = ${nowMs}`;
  sql.rows`update __quorate_schema_control set at_ms = ${nowMs}`;
  sql.rows`delete from __quorate_schema_member`;
  SchemaStore.touch(sql);
  const history = sql.rows`select ns, name, version, pages from __quorate_schema_history order by seq`;
  return history.map(([namespace, name, version, pages]) => {
    return { namespace, name, version: Number(version), pages: Number(pages), ms: 0 };
  });
}
