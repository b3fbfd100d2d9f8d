import { type Disk, type Member, sameAddress } from '../../common/base/index.ts';
import { RELEASE } from '../../common/wire/index.ts';
import {
  introduction,
  type NodePlatform,
  probePeer,
  unsupportedMember,
} from '../../core/node/index.ts';
import { readText, replaceText } from '../../host/index.ts';

/** Holds the release that has last started on the directory (docs/spec/disk-format.md §16). */
const RELEASE_FILE = 'quorate-release';
const RELEASE_TEXT = `${RELEASE}\n`;
const ASK_MS = 2_000;

/** A node to ask. Without an id, whoever answers at the address counts. */
type Asked = Pick<Member, 'address'> & Partial<Pick<Member, 'id'>>;

/**
 * Whether this release has not started on the directory yet. Only then are the members' releases checked. Later, a stray
 * process of an old release must not keep the nodes of an upgraded cluster from restarting.
 */
export async function isFirstStartOfRelease(disk: Disk): Promise<boolean> {
  return (await readText(disk, RELEASE_FILE).catch(() => undefined)) !== RELEASE_TEXT;
}

/** Never rejects, since a node must also start on a full disk. Without a readable file, the next start checks again. */
export function recordRelease(disk: Disk): Promise<void> {
  return replaceText(disk, RELEASE_FILE, RELEASE_TEXT).catch(() => undefined);
}

/**
 * Throws RELEASE_UNSUPPORTED if one of `nodes`, or a member that it lists, runs a release with which this one does not
 * work. A node that is down is no obstacle, so any release can be left by restarting all members together.
 */
export async function checkMemberReleases(
  { network, clock }: Pick<NodePlatform, 'network' | 'clock'>,
  ownAddress: string,
  nodes: readonly Asked[],
): Promise<void> {
  const asked = [ownAddress];
  const check = async ({ id, address }: Asked): Promise<void> => {
    if (asked.some((each) => sameAddress(each, address))) return;
    asked.push(address);
    const target = { network, clock, address, dialMs: ASK_MS, answerMs: ASK_MS };
    const answer = await probePeer(target, introduction(ownAddress));
    // The address of a member may belong to another cluster by now.
    if (!('id' in answer) || (id !== undefined && answer.id !== id)) return;
    if (answer.kind === 'unsupported') throw unsupportedMember(address, answer.release);
    await Promise.all(answer.who?.configuration.members.map(check) ?? []);
  };
  await Promise.all(nodes.map(check));
}
