import process from 'node:process';
import { afterAll, describe } from 'vitest';
import { interoperabilityRequired } from '../../interop/peers.ts';
import { runCommand } from '../processes/processes.ts';
import { Program } from '../processes/program.ts';

/** Tries all that hosts need, in a namespace that ends with it. */
const TRIAL = [
  'mount --bind /etc/hosts /etc/hosts',
  'ip link add bridge0 type bridge',
  'ip link add near type veth peer name far',
  'nft add table inet trial',
  'setpriv --pdeathsig KILL curl --version',
].join(' && ');

/** Says why this machine cannot have hosts in network namespaces; undefined = it can. */
async function namespaceProblem(): Promise<string | undefined> {
  if (process.platform !== 'linux') return 'network namespaces need Linux';
  if (process.getuid?.() !== 0) return 'network namespaces need root';
  const { code, output } = await runCommand(['unshare', '--net', '--mount', 'sh', '-c', TRIAL]);
  if (code === 0) return undefined;
  return `network namespaces need iproute2, nftables, curl and the right to create them: ${output.trim()}`;
}

const problem = await namespaceProblem();

/**
 * Declares tests with hosts in network namespaces, and removes the hosts and their programs after the last one. On a
 * machine that cannot have such hosts, the tests are skipped with the reason, or fail if QUORATE_INTEROP is `required`.
 */
export function describeWithHosts(name: string, declareTests: () => void): void {
  const title = problem === undefined ? name : `${name} (${problem})`;
  describe.skipIf(problem !== undefined && !interoperabilityRequired)(title, () => {
    if (problem !== undefined && interoperabilityRequired) throw new Error(problem);
    afterAll(() => Program.killAll());
    declareTests();
  });
}
