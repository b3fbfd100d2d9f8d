/* A node that a client adds never asks to join, so it checks the members' encryption when their log is about to arrive. */
import { createClient } from '../../client/index.ts';
import type { Disk } from '../../common/base/index.ts';
import { askMembers, type NodePlatform } from '../../core/node/index.ts';
import { readFlags } from '../../host/index.ts';
import { checkEncryptionOfMembers, type KeylessNode } from './encrypted-members.ts';
import { JoinRefused } from './former-member.ts';
import { readAddresses } from './membership-file.ts';

const ASK_MS = 2_000;

/**
 * Returns `NodeOptions.mayTakeLog` for a node without a key at the address `own`. It calls `refuse` if a member has a key.
 * While it cannot tell, it takes no log, and the leader's next connection repeats the check.
 */
export function firstLogCheck(
  context: NodePlatform & KeylessNode,
  own: string,
  refuse: (error: JoinRefused) => void,
): (sender: string) => Promise<boolean> {
  const { disk, network, random, clock } = context;
  return async (sender) => {
    const client = createClient({ network, random, clock, servers: [sender] });
    try {
      if (await hasJoined(disk)) return true;
      const target = { network, clock, address: sender, dialMs: ASK_MS, answerMs: ASK_MS };
      await checkEncryptionOfMembers(client.cluster, await askMembers(target), own, context);
      return true;
    } catch (error) {
      if (error instanceof JoinRefused) refuse(error);
      return false;
    } finally {
      void client.close();
    }
  };
}

/**
 * Whether the node has joined by itself, and was checked then. Such a spare has no log either, but is an existing member,
 * which may be promoted while encryption is being turned on.
 */
async function hasJoined(disk: Disk): Promise<boolean> {
  const { joining, addSent } = await readFlags(disk);
  return joining ? addSent : (await readAddresses(disk)).length > 0;
}
