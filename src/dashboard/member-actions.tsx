import { useState } from 'preact/hooks';
import { type CallError, call } from './call.ts';
import { countText } from './format.ts';
import type { ClusterReport, MemberReport } from './public.ts';

const ROLES = ['voter', 'stand-by', 'spare'] as const;
/** Longer than the node's own time limit, so that its error arrives first. */
const CHANGE_MS = 30_000;

interface Change {
  readonly label: string;
  readonly isPossible: boolean;
  readonly question: string;
  readonly name: 'transfer' | 'assign';
  readonly request: object;
  /** What has happened. It is in the past tense, because it stays on the screen while the cluster changes. */
  readonly outcome: string;
}

interface ActionsProps {
  readonly member: MemberReport;
  readonly cluster: ClusterReport;
}

/** Buttons that make a member the leader or change its role, each after a question. */
export function MemberActions({ member, cluster }: ActionsProps) {
  const [message, setMessage] = useState('');
  const [isBusy, setBusy] = useState(false);
  const apply = async ({ question, name, request, outcome }: Change): Promise<void> => {
    if (!confirm(question)) return;
    setBusy(true);
    const applied = call(name, request, AbortSignal.timeout(CHANGE_MS));
    setMessage(await applied.then(() => outcome, failureText));
    setBusy(false);
  };
  if (cluster.isTokenReadOnly) {
    return <p class="actions quiet">Your token is read-only, so you cannot change roles.</p>;
  }
  if (!cluster.canWrite) {
    return (
      <p class="actions quiet">
        To change roles, use <code>quorate cluster</code>. To change them here, start the node with{' '}
        <code>--http-dashboard write</code>.
      </p>
    );
  }
  return (
    <div class="actions">
      <code>{member.address}</code>
      {[transferTo(member), ...roleChanges(member, cluster)].map((change) => (
        <button
          key={change.label}
          type="button"
          disabled={isBusy || !change.isPossible}
          onClick={() => apply(change)}
        >
          {change.label}
        </button>
      ))}
      <span role="status">{isBusy ? 'Applying the change …' : message}</span>
    </div>
  );
}

function transferTo({ id, address, leader, role, answers, heardByLeader }: MemberReport): Change {
  return {
    label: 'Make leader',
    isPossible: !leader && role === 'voter' && (answers || heardByLeader === true),
    question: `Make ${address} the leader? Writes pause during the transfer.`,
    name: 'transfer',
    request: { id },
    outcome: `Leadership was transferred to ${address}.`,
  };
}

function roleChanges(member: MemberReport, cluster: ClusterReport): readonly Change[] {
  const { id, address, leader } = member;
  const election = leader ? ' It is the leader, so the cluster will need another leader.' : '';
  const undoing = undoingText(cluster);
  return ROLES.filter((role) => role !== member.role).map((role) => ({
    label: `Make ${role}`,
    isPossible: member.role !== '',
    question: `Make ${address} a ${role}?${election}${undoing}`,
    name: 'assign',
    request: { id, role },
    outcome: `${address} was made a ${role}.${undoing}`,
  }));
}

/** Says why an assigned role will not last; '' if all members run with `--roles manual`. */
function undoingText({ members }: ClusterReport): string {
  const [wanted] = members.flatMap(({ profile }) => profile?.wantedRoles ?? []);
  if (wanted === undefined) return '';
  const roles = `${countText(wanted.voters, 'voter')} and ${countText(wanted.standbys, 'stand-by')}`;
  return ` The leader assigns roles itself, aiming for ${roles}, so expect it to undo this within seconds, or to change another member's role. To assign roles yourself, start all nodes with --roles manual.`;
}

function failureText(error: CallError): string {
  const isUnknown = error.code === undefined || error.code === 'TIMEOUT';
  return `${isUnknown ? 'The change may or may not take effect' : 'The change failed'}: ${error.message}`;
}
