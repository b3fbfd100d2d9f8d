import { countText, numberText } from './format.ts';
import type { MemberReport } from './public.ts';

/** Maximum number of members drawn on the cluster map. The table below the map lists every member. */
const SHOWN = 9;
/** The map shows a follower's lag only from this many log entries on, because a smaller lag is normal under load. */
const LAG_SHOWN = 100;

interface MapProps {
  readonly members: readonly MemberReport[];
  readonly chosen: string | undefined;
  readonly choose: (address: string) => void;
}

interface Placed {
  readonly member: MemberReport;
  /** Position in per cent of the map's width and height. */
  readonly x: number;
  readonly y: number;
}

/** Draws the members on a ring, with lines from the leader to the others. Positions do not depend on who leads. */
export function ClusterMap({ members, chosen, choose }: MapProps) {
  const shown = members.slice(0, SHOWN);
  const placed = shown.map((member, index): Placed => {
    if (shown.length === 1) return { member, x: 50, y: 50 };
    const start = shown.length === 2 ? Math.PI : -Math.PI / 2;
    const angle = start - (index * 2 * Math.PI) / shown.length;
    const isFlat = shown.length === 3;
    return {
      member,
      x: 50 + Math.cos(angle) * (isFlat ? 33 : 34),
      y: (isFlat ? 58 : 50) + Math.sin(angle) * 37,
    };
  });
  const at = (x: number, y: number) => ({ left: `${x}%`, top: `${y}%` });
  const leader = placed.find(({ member }) => member.leader && member.answers);
  const links = placed.flatMap((to) => (leader && to !== leader ? [{ ...to, leader }] : []));
  const lagging = links.filter(
    ({ member }) => !member.leader && member.answers && (member.lag ?? 0) >= LAG_SHOWN,
  );
  return (
    <div class={`map of-${shown.length}`}>
      <svg aria-hidden="true">
        {links.map(({ member, x, y, leader }) => (
          <line
            key={member.address}
            class={`link ${linkState(member)}`}
            x1={`${leader.x}%`}
            y1={`${leader.y}%`}
            x2={`${x}%`}
            y2={`${y}%`}
          />
        ))}
      </svg>
      {lagging.map(({ member, x, y, leader }) => (
        <span key={member.address} class="lag" style={at((x + leader.x) / 2, (y + leader.y) / 2)}>
          {numberText(member.lag)} behind
        </span>
      ))}
      {placed.map(({ member, x, y }) => (
        <button
          key={member.address}
          type="button"
          class={`member ${stateOf(member)}`}
          aria-pressed={chosen === member.address}
          style={at(x, y)}
          onClick={() => choose(member.address)}
        >
          <b>{roleText(member)}</b>
          <span class="address">{member.address}</span>
          <small>{stateText(member)}</small>
        </button>
      ))}
      {members.length > SHOWN && (
        <p class="quiet">and {members.length - SHOWN} more, listed below</p>
      )}
    </div>
  );
}

function linkState({ answers, heardByLeader, problem }: MemberReport): string {
  if (!answers && !heardByLeader) return 'bad';
  return problem === undefined ? 'good' : 'slow';
}

export function stateOf(member: MemberReport): string {
  const state = linkState(member);
  return state === 'good' && member.leader ? 'leader' : state;
}

export function roleText({ role, leader, answers }: MemberReport): string {
  if (leader && answers) return 'Leader';
  return role === '' ? 'Not a member' : `${role.charAt(0).toUpperCase()}${role.slice(1)}`;
}

function stateText({ answers, heardByLeader, lag, leader, role, problem }: MemberReport): string {
  if (heardByLeader) return 'reachable from the leader';
  if (!answers) return 'does not answer';
  if (leader) return 'handles all writes';
  if (problem !== undefined) return 'needs attention';
  if (role === 'spare') return 'has no data';
  return lag === undefined
    ? 'reachable'
    : lag === 0
      ? 'up to date'
      : `${countText(lag, 'entry', 'entries')} behind`;
}
