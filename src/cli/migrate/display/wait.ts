import { printable, roughDuration } from '../../../common/base/index.ts';
import {
  type CommandTarget,
  isSilent,
  migrateLine,
  type ParticipantStatus,
  participantName,
  type Wait,
} from '../../../migrations/index.ts';

const SHOWN = 20;

/** Returns lines that name the instances blocking a migration, and the commands that would unblock it. */
export function waitLines(wait: Wait, target: CommandTarget): readonly string[] {
  const { migration, namespace, why, participants, commands } = wait;
  return [
    printable(`${migration} is waiting: ${why}`),
    ...participants.slice(0, SHOWN).map((each) => printable(`  for ${participantText(each)}`)),
    ...(participants.length > SHOWN ? [`  and ${participants.length - SHOWN} more`] : []),
    ...commands
      .slice(0, SHOWN)
      .map((words) => printable(`  $ ${migrateLine(words, namespace, target)}`)),
  ];
}

/** Returns the reason why a migration waits, and the commands that would unblock it, for JSON output. */
export function waitJson(wait: Wait, target: CommandTarget): object {
  const commands = wait.commands.map((words) => migrateLine(words, wait.namespace, target));
  return { ...wait, commands };
}

function participantText(participant: ParticipantStatus): string {
  const { release, knows } = participant;
  const code = release === '' ? `knows migrations up to version ${knows}` : `release ${release}`;
  const silence = isSilent(participant)
    ? `, no contact for ${roughDuration(participant.silentMs ?? 0)}`
    : '';
  return `${participantName(participant)} (${code}${silence})`;
}

/** Describes when the leader last heard from a participant (a running instance). */
export function lastContactText(participant: ParticipantStatus): string {
  const { silentMs } = participant;
  if (silentMs === undefined) return 'unknown';
  // Show how long it has been silent, not since when: a new leader does not know the time of the last contact.
  return isSilent(participant) ? `none for ${roughDuration(silentMs)}` : 'now';
}

/** Returns a time in UTC, to the second, in a form that `restore --at` accepts; '' for 0. */
export function timeText(ms: number): string {
  return ms > 0 ? `${new Date(ms).toISOString().slice(0, 19)}Z` : '';
}
