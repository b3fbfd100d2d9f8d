import type { Database } from '../../../src/client/index.ts';
import { QuorateError, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { type ControlAction, operate, schemaStatus } from '../../../src/migrations/index.ts';
import { appliedOf, checkOutcomes, misfit, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError, refuse } from './expected-errors.ts';
import { isFenced, type ParticipantHost, SchemaCopy } from './schema-copy.ts';
import {
  BACKFILL,
  BAD_RELEASE,
  definitionOf,
  EDITED_RELEASE,
  HOPELESS,
  JUDGED_BREAKING,
  RELEASES,
  RENAMED_TABLES,
  type Release,
  V1_RELEASE,
  V2_RELEASE,
  V3_RELEASE,
} from './schema-releases.ts';
import { read, type TrafficSource, write } from './schema-traffic.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

/** A place for a copy of the application. */
interface Place {
  readonly id: string;
  readonly kind: 'node' | 'client';
  copy: SchemaCopy | undefined;
  busy: boolean;
}

const NODES = ['1', '2', '3'];
const CLIENTS = ['a', 'b', 'c'];
const LOOK_MS = 200;
const UNKNOWN = new Set(['PARTICIPANT_NOT_FOUND', 'MIGRATION_UNKNOWN']);

/** The application as the checkers know it. */
export const UPGRADES_SUBJECT = {
  backfill: BACKFILL,
  mayLoseRows: new Set<string>(),
  renamedTables: RENAMED_TABLES,
  judgedBreaking: JUDGED_BREAKING,
  definition: definitionOf,
  knows: (name: string) => releaseOf(name)?.migrations.program.manifest.entries,
};

function releaseOf(name: string): Release | undefined {
  const [wanted] = name.split('#');
  return RELEASES.find((release) => release.name === wanted);
}

/**
 * Copies of three releases that start, end, crash and stay away, on nodes and beside them, and operators who intervene.
 */
export class SchemaUpgrades implements Workload {
  readonly name = 'upgrades';
  readonly tables =
    'CREATE TABLE IF NOT EXISTS trail (id INTEGER PRIMARY KEY, release TEXT, number INTEGER);';
  acknowledged = 0;
  readonly #places: readonly Place[] = [
    ...NODES.map((id) => ({ id, kind: 'node' as const })),
    ...CLIENTS.map((id) => ({ id, kind: 'client' as const })),
  ].map((place) => ({ ...place, copy: undefined, busy: false }));
  /** For each start of a copy: whether migrations must wait for it. */
  readonly #presence = new Map<string, () => boolean>();
  readonly #told = new Map<number, Outcome>();
  #host: ParticipantHost | undefined;
  #decisions = 0;
  #starts = 0;
  #writes = 0;
  /** Index of the release that most new copies have. */
  #current = 0;

  async step(actor: Actor): Promise<void> {
    const { participants: host, random } = actor;
    if (host === undefined) return;
    this.#host = host;
    if (host.witness !== undefined)
      host.witness.presence = (member) => this.#isPresent(member.id, member.release);
    const draw = random.float();
    if (draw < 0.12 || this.#starts === 0) await this.#change(random, host);
    else if (draw < 0.2) await this.#operate(random, host);
    else if (draw < 0.23) host.earlier.upgradeOne();
    else await this.#use(actor);
  }

  #isPresent(id: string, start: string): boolean {
    const place = this.#places.find((each) => each.id === id);
    if (place?.kind !== 'client' && this.#host?.members.has(id) === false) return false;
    return this.#presence.get(start)?.() !== false;
  }

  /** Starts, ends or kills a copy, or replaces it by another release. */
  async #change(random: Random, host: ParticipantHost): Promise<void> {
    if (this.#current < 2 && random.float() < 0.15) this.#current++;
    const place = this.#places[randomBelow(random, this.#places.length)];
    if (place.busy) return;
    place.busy = true;
    try {
      const old = place.copy;
      const restarts = random.float() < 0.7;
      if (old !== undefined) {
        await this.#end(place, random.float() < 0.5);
        if (!restarts) return;
      }
      this.#start(place, this.#drawRelease(random, host), host);
    } finally {
      place.busy = false;
    }
  }

  #drawRelease(random: Random, host: ParticipantHost): Release {
    const draw = random.float();
    const usual = [V1_RELEASE, V2_RELEASE, V3_RELEASE];
    if (draw < 0.65) return usual[this.#current];
    if (draw < 0.9) return usual[randomBelow(random, usual.length)];
    if (draw < 0.95) return BAD_RELEASE;
    // This copy must not be the first to apply its edited migration, or the others would be the wrong ones.
    const version = host.witness?.view.state?.version ?? 0;
    return version >= 3 ? EDITED_RELEASE : V1_RELEASE;
  }

  #start(place: Place, release: Release, host: ParticipantHost): void {
    place.copy = new SchemaCopy(host, place.id, place.kind, ++this.#starts, release);
    this.#presence.set(`${release.name}#${this.#starts}`, place.copy.isSurelyPresent);
  }

  async #end(place: Place, crashes: boolean): Promise<void> {
    const { copy } = place;
    if (copy === undefined) return;
    await (crashes ? copy.crash() : copy.stop());
    place.copy = undefined;
  }

  /** MI10: an operator's decision succeeds whenever there is a leader. */
  async #operate(random: Random, host: ParticipantHost): Promise<void> {
    const operator = host.connect(`operator-${++this.#decisions}`);
    const { database } = operator;
    const ids = [...NODES, ...CLIENTS];
    const id = ids[randomBelow(random, ids.length)];
    const choices: readonly (readonly [ControlAction, string])[] = [
      ['hold', ''],
      ...[0, 0, 0].map(() => ['release', ''] as const),
      ...[0, 0, 0].map(() => ['exclude', id] as const),
      ['include', id],
      ['finalize', ''],
      ['finalize-policy', random.float() < 0.3 ? 'manual' : 'auto'],
      ['undeclared-policy', ['allow', 'read-only', 'refuse', 'allow'][randomBelow(random, 4)]],
      ['repair', HOPELESS],
    ];
    const [action, value] = choices[randomBelow(random, choices.length)];
    try {
      await this.#decide(database, action, value, CALL_MS);
      if (random.float() < 0.3) await schemaStatus(database, { timeoutMs: CALL_MS });
    } catch (error) {
      // A policy may refuse sessions that read the tables, but never an operator's decision.
      if (!isFenced(error)) expectAdministered(error, action);
    } finally {
      await operator.close();
    }
  }

  async #decide(database: Database, action: ControlAction, value: string, timeoutMs: number) {
    try {
      const decision = { action, value, namespace: 'app', by: 'operator', reason: 'drawn' };
      await operate(database, decision, { timeoutMs });
    } catch (error) {
      // The participant or migration may not exist yet.
      const isUnknown = error instanceof QuorateError && UNKNOWN.has(error.code);
      if (!isUnknown) throw error;
    }
  }

  /** Uses the database like a copy that may do so, and continues when it no longer may. */
  async #use(actor: Actor): Promise<void> {
    const { random } = actor;
    const running = this.#places.flatMap(({ copy }) => (copy?.declared === true ? [copy] : []));
    const copy = running[randomBelow(random, Math.max(1, running.length))];
    const pause = (): Promise<void> => actor.pause();
    const source: TrafficSource =
      copy === undefined || random.float() < 0.1
        ? {
            database: actor.database,
            random,
            release: 'none',
            entries: undefined,
            players: undefined,
            raisePrice: undefined,
            pause,
            writes: ['select 1'],
            reads: ['select 1'],
          }
        : {
            database: copy.database,
            random,
            release: copy.release.name,
            pause,
            writes: copy.release.writes,
            reads: copy.release.reads,
            players: copy.release.players,
            raisePrice: copy.release.raisePrice,
            entries: copy.release.migrations.program.manifest.entries,
          };
    if (random.float() < 0.4) {
      await read(source);
      return;
    }
    const number = ++this.#writes;
    this.#told.set(number, 'unknown');
    const outcome = await write({ ...source, isConcurrent: actor.isConcurrent }, number);
    this.#told.set(number, outcome);
    if (outcome === 'ok') this.acknowledged++;
  }

  /** An operator upgrades the remaining members, and corrects the random decisions. */
  async heal(database: Database): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    await host.earlier.upgradeAll();
    await this.#surely(host, database, 'undeclared-policy', 'allow');
    await this.#surely(host, database, 'hold', '');
    await this.#surely(host, database, 'release', '');
    await this.#surely(host, database, 'finalize-policy', 'auto');
    await this.#repair(host, database);
  }

  async #repair(host: ParticipantHost, database: Database): Promise<void> {
    const [status] = await schemaStatus(database);
    for (const { name, attempts } of status?.pending ?? []) {
      if (attempts > 0 && name !== BACKFILL) await this.#surely(host, database, 'repair', name);
    }
  }

  async #surely(
    host: ParticipantHost,
    database: Database,
    action: ControlAction,
    value: string,
  ): Promise<void> {
    for (;;) {
      try {
        return await this.#decide(database, action, value, host.settleMs);
      } catch (error) {
        expectAdministered(error, action);
      }
      await sleep(host, LOOK_MS);
    }
  }

  /** ML1 to ML4: every migration that may be applied is applied, and every copy that should serve does. */
  async check(database: Database): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    await this.#until(host, 'ML1', () => this.#expandStuck(host));
    for (const place of this.#places) {
      if (place.copy === undefined) await this.#surely(host, database, 'exclude', place.id);
      else if (place.copy.release !== V3_RELEASE) {
        await this.#end(place, false);
        this.#start(place, V3_RELEASE, host);
      }
    }
    if (this.#places.every(({ copy }) => copy === undefined)) {
      this.#start(this.#places[0], V3_RELEASE, host);
    }
    await this.#until(host, 'ML1', () => this.#expandStuck(host));
    await this.#until(host, 'ML2', () => this.#unfinished());
    for (const place of this.#places) await this.#end(place, false);
    const rows = await database.query<{ number: number }>('select number from trail');
    const found = rows.map(({ number }) => number);
    refuse(this.name, checkOutcomes(this.#told, found));
  }

  async #until(
    host: ParticipantHost,
    invariant: string,
    missing: () => string | undefined,
  ): Promise<void> {
    const deadline = host.clock.now() + host.settleMs;
    for (let what = missing(); what !== undefined; what = missing()) {
      if (host.clock.now() > deadline) throw new Violation(invariant, what);
      await sleep(host, LOOK_MS);
    }
  }

  /**
   * Returns a migration that older code survives and that is still not applied, or a copy that does not serve without a
   * reason.
   */
  #expandStuck(host: ParticipantHost): string | undefined {
    const view = host.witness?.view;
    if (view === undefined) return undefined;
    const version = view.state?.version ?? 0;
    for (const { id, copy } of this.#places) {
      if (copy === undefined || copy.release === EDITED_RELEASE) continue;
      const { line } = copy.release.migrations.program;
      const known = line.slice(0, version).every(({ name }, i) => {
        return view.history.some((row) => row.version === i + 1 && row.name === name);
      });
      const next = known ? line[version] : undefined;
      // A release whose dry run fails applies nothing.
      if (next !== undefined && line.some(({ name }) => name === HOPELESS)) continue;
      const isHarmless = next?.auto !== undefined && !JUDGED_BREAKING.has(next.name);
      const isSurvived =
        next?.kind === 'expand' || next?.kind === 'data' || next?.renames || isHarmless;
      if (isSurvived) return `${id} could apply ${next.name}`;
      const { entries } = copy.release.migrations.program.manifest;
      const fits = misfit(entries, view.state, appliedOf(view)) === undefined;
      if (fits && !copy.serving) return `${id} fits (${copy.release.name}) and does not serve`;
    }
    return undefined;
  }

  #unfinished(): string | undefined {
    for (const { id, copy } of this.#places) {
      if (copy === undefined) continue;
      if (!copy.serving) return `${id} does not serve`;
      const pending = copy.schema.reports.flatMap((report) => report.pending);
      if (pending.length > 0) return `${pending.join(', ')} is not applied`;
    }
    return undefined;
  }
}

/** MI10: faults excuse an operator's failure, nothing else does. */
function expectAdministered(error: unknown, action: ControlAction): void {
  try {
    expectQuorateError(error);
  } catch {
    throw new Violation('MI10', `${action} was refused: ${String(error)}`);
  }
}

function sleep({ clock }: ParticipantHost, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(ms, resolve);
  });
}
