import { tmpdir } from 'node:os';
import { directoryUser } from '../../common/platform/index.ts';
import { type DirectoryReport, inspectDirectory as inspect } from '../../core/offline/index.ts';
import { withScratchSpace } from './scratch-space.ts';
import { type ReadProgress, withStoredDirectory } from './stored-directory.ts';

/** How often a directory is read before a problem is reported. A running node may be caught between two writes. */
const ATTEMPTS = 3;

export interface InspectedDirectory extends DirectoryReport {
  /** Description of the process that uses the directory now; undefined = none is known. */
  readonly usedBy: string | undefined;
}

/**
 * Reads a data directory without starting a node, even while one runs there, and returns its content and problems.
 * Changes and locks nothing. Throws QuorateError: DIRECTORY_UNUSABLE, DISK_FAILED.
 */
export async function inspectDirectory(
  dir: string,
  progress?: ReadProgress,
  encryptionKey?: string,
): Promise<InspectedDirectory> {
  const options = { dir, encryptionKey };
  for (let attempt = 1; ; attempt++) {
    const report = await withStoredDirectory(options, progress, async (stored) => {
      const { view, owner, isIdentityDamaged } = stored;
      const usedBy = await directoryUser(view.path);
      const found = await withScratchSpace({ dir: tmpdir(), encryptionKey }, (scratch) =>
        inspect(view, owner, scratch),
      );
      return {
        ...(isIdentityDamaged ? withDamagedIdentity(found, encryptionKey !== undefined) : found),
        usedBy,
      };
    });
    if (report.ok || report.usedBy === undefined || attempt === ATTEMPTS) return report;
  }
}

/** Adds the problem of a damaged `info.yaml` to a report, and takes the owner's address from the members. */
function withDamagedIdentity(report: DirectoryReport, isEncrypted: boolean): DirectoryReport {
  const { directory, members, owner } = report;
  const member = members.find(({ id }) =>
    owner === undefined ? members.length === 1 : id === owner.id,
  );
  const lines = `"Address: ${member?.address ?? 'HOST:PORT'}", "ID: ${member?.id ?? 'NUMBER'}" and "Role: 0"`;
  const remedy = isEncrypted
    ? 'If the other members have a leader, rename this directory and start the node with --join. Otherwise run quorate recover'
    : `Replace its content with the three lines ${lines}`;
  const problem = `${directory}/info.yaml is damaged, so the node cannot start. The databases are not affected. ${remedy}`;
  return {
    ...report,
    ok: false,
    owner: member && { id: member.id, address: member.address, isWaiting: false },
    problems: [...report.problems, problem],
  };
}
