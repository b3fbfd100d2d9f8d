import { useState } from 'preact/hooks';
import { call } from './call.ts';
import type { MemberReport } from './public.ts';

const ROLES = ['voter', 'stand-by', 'spare'] as const;

interface ActionsProps {
  readonly member: MemberReport;
  readonly canWrite: boolean;
}

export function MemberActions({ member, canWrite }: ActionsProps) {
  const [message, setMessage] = useState('');
  const [isBusy, setBusy] = useState(false);
  const { id, address, leader, role, answers, heardByLeader } = member;
  const change = async (name: string, request: object, done: string): Promise<void> => {
    setBusy(true);
    try {
      await call(name, request, AbortSignal.timeout(30_000));
      setMessage(done);
    } catch (error) {
      setMessage(error instanceof Error ? error.message : String(error));
    } finally {
      setBusy(false);
    }
  };
  if (!canWrite) {
    return (
      <p class="actions quiet">
        To change roles, use <code>quorate cluster</code>. To change them here, start the node with{' '}
        <code>--http-dashboard write</code>.
      </p>
    );
  }
  return (
    <div class="actions">
      <code>{address}</code>
      <button
        type="button"
        disabled={isBusy || leader || role !== 'voter' || !(answers || heardByLeader)}
        onClick={() => change('transfer', { id }, `${address} is now the leader.`)}
      >
        Make leader
      </button>
      <label>
        Role{' '}
        <select
          disabled={isBusy || role === ''}
          value={role}
          onChange={({ currentTarget: { value } }) =>
            change('assign', { id, role: value }, `${address} is now a ${value}.`)
          }
        >
          {ROLES.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
      <span role="status">{isBusy ? 'Applying the change …' : message}</span>
    </div>
  );
}
