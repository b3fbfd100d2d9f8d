/* A node without a key would store the data of an encrypted cluster in the clear, so it stays out of that cluster. */
import type { Cluster } from '../../client/index.ts';
import { FLAG_TERMS, QuorateError, sameAddress, type Terms } from '../../common/base/index.ts';
import { askAll } from '../../health/index.ts';
import { JoinRefused } from './former-member.ts';

/** What decides the wording of a refusal. */
export interface KeylessNode {
  readonly terms?: Terms | undefined;
  /** True if the node makes backups without a key, which a node with a data key does only on request. */
  readonly lacksBackupKey?: boolean | undefined;
}

/** Asks the nodes at these addresses whether they encrypt their data. `isKnown` is false if none has answered. */
export async function askAboutEncryption(
  cluster: Pick<Cluster, 'status'>,
  addresses: readonly string[],
  { terms = FLAG_TERMS, lacksBackupKey }: KeylessNode,
): Promise<{ readonly isKnown: boolean; readonly objection: string | undefined }> {
  const answers = [...(await askAll(cluster, addresses))];
  const isKnown = answers.some(([, { kind }]) => kind === 'state' || kind === 'c');
  const [encrypted] = answers.flatMap(([address, answer]) =>
    answer.kind === 'state' && answer.state.profile?.encryptionKeyId ? [address] : [],
  );
  if (encrypted === undefined) return { isKnown, objection: undefined };
  const forBackups = lacksBackupKey
    ? `, and for its backups with ${terms.setting('--backup-key-file', 'FILE')} and the other members' backup key, or with ${terms.setting('--unencrypted')} if they have none`
    : '';
  const objection =
    `not joining: ${encrypted} encrypts its data, and this node would store the same data unencrypted. ` +
    `Restart this node with ${terms.setting('--key-file', 'FILE')} ${terms.setting('--encrypt')}${forBackups}. ` +
    `If it should store the data unencrypted, add ${terms.setting('--unencrypted')} instead`;
  return { isKnown, objection };
}

/**
 * For a node without a key. Throws JoinRefused if a member has one, and TIMEOUT if no member says whether it has.
 * `own` is not asked, since this node itself answers at the address of a member that it replaces.
 */
export async function checkEncryptionOfMembers(
  cluster: Pick<Cluster, 'status'>,
  members: readonly { readonly address: string }[],
  own: string,
  node: KeylessNode,
): Promise<void> {
  const others = members.map(({ address }) => address).filter((each) => !sameAddress(each, own));
  const { isKnown, objection } = await askAboutEncryption(cluster, others, node);
  if (objection !== undefined) throw new JoinRefused('OPTIONS', objection);
  if (!isKnown) throw new QuorateError('TIMEOUT', 'no member has reported its status');
}
