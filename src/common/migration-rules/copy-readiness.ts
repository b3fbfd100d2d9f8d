import { notReady, SERVING } from '../base/index.ts';
import type { Readiness } from '../base/public.ts';
import type { Program } from './manifest.ts';
import { nextInLine } from './rules.ts';
import type { Situation, Trial } from './situation.ts';
import { blockers, failedTrial, type Presence, type Wait, waitsOf, waitText } from './waits.ts';

/**
 * Decides from the migration tables whether this copy of the program may replace an older copy. The result is 'waiting'
 * (for older copies to stop) only if nothing else delays the next migration, and if that migration and all later ones
 * succeeded on a copy of the data (`trial`). Otherwise the older copies are still needed.
 */
export function schemaReadiness(
  program: Program,
  situation: Situation,
  presence: Presence,
  trial: Trial | undefined,
): Readiness {
  const { state, jobs } = situation;
  if (state.version >= program.min) return SERVING;
  const name = nextInLine(program, state)?.name;
  if (name === undefined) return notReady('the database is too old for this build');
  const { older, others } = nextWaits(program, situation, presence);
  const [other] = others;
  if (other !== undefined) return notReady(waitText(other));
  const [end] = older;
  if (end === undefined) {
    const { done = 0 } = jobs.get(name) ?? {};
    return notReady(`${name} is being applied${done === 0 ? '' : `: ${done} rows so far`}`);
  }
  if (trial === undefined) return notReady(`${name} is being tried on a copy of the data`);
  if (trial.outcome === 'failed') return notReady(`${name}: ${failedTrial(trial)}`);
  return { state: 'waiting', reason: waitText(end) };
}

/** Returns the migration that waits only for older copies of the program to stop; undefined if there is none. */
export function keptByOlderCode(
  program: Program,
  situation: Situation,
  presence: Presence,
): string | undefined {
  const { older, others } = nextWaits(program, situation, presence);
  return others.length === 0 ? older[0]?.migration : undefined;
}

/**
 * Returns the reasons why a program's next migration waits. `older` has the waits that end when the older copies of the
 * program stop. C nodes count as older copies.
 */
function nextWaits(program: Program, situation: Situation, presence: Presence) {
  const next = nextInLine(program, situation.state);
  const waits = next === undefined ? [] : waitsOf(situation, next, presence);
  const behind = new Set(next && blockers(situation, next).map(({ id }) => id));
  const isOlder = ({ obstacle, participants }: Wait): boolean =>
    obstacle === 'fence' ||
    (participants.length > 0 && participants.every(({ id }) => behind.has(id)));
  return { older: waits.filter(isOlder), others: waits.filter((wait) => !isOlder(wait)) };
}
