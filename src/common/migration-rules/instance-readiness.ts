import { notReady, SERVING } from '../base/index.ts';
import type { Readiness } from '../base/public.ts';
import type { Program } from './manifest.ts';
import { nextInLine } from './release-compatibility.ts';
import type { Situation, Trial } from './situation.ts';
import {
  blockers,
  dryRunObjection,
  effectiveEntry,
  type Presence,
  type Wait,
  waitsOf,
  waitText,
} from './waits.ts';

/**
 * Decides whether this instance of the application may replace older instances in a rolling upgrade. 'serving': the
 * schema is new enough. 'waiting': only the older instances block the next migration, and the pending migrations passed
 * a dry run on a copy of the data. 'not-ready', in all other cases: the older instances must keep running.
 */
export function schemaReadiness(
  program: Program,
  situation: Situation,
  presence: Presence,
  dryRun: Trial | undefined,
): Readiness {
  const { state, jobs } = situation;
  if (state.version >= program.min) return SERVING;
  const name = nextInLine(program, state)?.name;
  if (name === undefined)
    return notReady('the database schema is too old for this build of the application');
  const { older, others } = nextWaits(program, situation, presence);
  const [other] = others;
  if (other !== undefined) return notReady(waitText(other));
  const [end] = older;
  if (end === undefined) {
    const { done = 0, trials = {} } = jobs.get(name) ?? {};
    const last = done === 0 ? trials[program.digest] : undefined;
    const objection = last && dryRunObjection(situation, name, last);
    if (objection !== undefined) return notReady(`${name}: ${objection}`);
    return notReady(
      `migration ${name} is being applied${done === 0 ? '' : `: ${done} rows so far`}`,
    );
  }
  const objection = dryRunObjection(situation, name, dryRun);
  if (objection !== undefined) return notReady(`${name}: ${objection}`);
  return { state: 'waiting', reason: waitText(end) };
}

/** Returns the next migration if only older instances of the application delay it; otherwise undefined. */
export function blockedOnlyByOlderCode(
  program: Program,
  situation: Situation,
  presence: Presence,
): string | undefined {
  const { older, others } = nextWaits(program, situation, presence);
  return others.length === 0 ? older[0]?.migration : undefined;
}

/**
 * Returns the reasons why the next migration waits, in two lists. `older` has the reasons that disappear when the
 * application's older instances stop, which includes members that run C dqlite. `others` has the rest.
 */
function nextWaits(program: Program, situation: Situation, presence: Presence) {
  const next = nextInLine(program, situation.state);
  const waits = next === undefined ? [] : waitsOf(situation, next, presence);
  const effective = next && effectiveEntry(situation, next, presence);
  const behind = new Set(effective && blockers(situation, effective).map(({ id }) => id));
  const isOlder = ({ obstacle, participants }: Wait): boolean =>
    obstacle === 'fence' ||
    (participants.length > 0 && participants.every(({ id }) => behind.has(id)));
  return { older: waits.filter(isOlder), others: waits.filter((wait) => !isOlder(wait)) };
}
