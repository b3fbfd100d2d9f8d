/* A node without a key would store the data of an encrypted cluster in the clear, so it stays out of that cluster. */
import type { Cluster } from '../../client/index.ts';
import { FLAG_TERMS, QuorateError, sameAddress, type Terms } from '../../common/base/index.ts';
import { askAll } from '../../health/index.ts';
import { JoinRefused } from './former-member.ts';

/** Asks the nodes at these addresses whether they encrypt their data. `isKnown` is false if none has answered. */
export async function askAboutEncryption(
  cluster: Pick<Cluster, 'status'>,
  addresses: readonly string[],
  terms: Terms = FLAG_TERMS,
): Promise<{ readonly isKnown: boolean; readonly objection: string | undefined }> {
  const answers = [...(await askAll(cluster, addresses))];
  const isKnown = answers.some(([, { kind }]) => kind === 'state' || kind === 'c');
  const [encrypted] = answers.flatMap(([address, answer]) =>
    answer.kind === 'state' && answer.state.profile?.encryptionKeyId ? [address] : [],
  );
  if (encrypted === undefined) return { isKnown, objection: undefined };
  const objection =
    `not joining: ${encrypted} encrypts its data, and this node would store the same data unencrypted. ` +
    `Restart this node with ${terms.setting('--key-file', 'FILE')} ${terms.setting('--encrypt')}. ` +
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
  terms: Terms,
): Promise<void> {
  const others = members.map(({ address }) => address).filter((each) => !sameAddress(each, own));
  const { isKnown, objection } = await askAboutEncryption(cluster, others, terms);
  if (objection !== undefined) throw new JoinRefused('OPTIONS', objection);
  if (!isKnown) throw new QuorateError('TIMEOUT', 'no member has reported its status');
}
