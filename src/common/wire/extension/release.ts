/**
 * The release of this code, which nodes and clients announce in Hello: the minor number of its version. Between releases
 * it is that of the next one. Raising it moves the window of releases that this one works with.
 */
export const RELEASE = 10;

/** Stands for a peer that announces no release. Those are 0.8.0 and all before it, which cannot be told apart. */
export const UNANNOUNCED_RELEASE = 8;

/** Whether the release `own` works with a node or client of that one. Each works with the previous and the next release. */
export function isSupportedRelease(release: number, own: number = RELEASE): boolean {
  return Math.abs(release - own) <= 1;
}

/** Whether nodes of these versions, such as 0.9.1, are known not to work together. */
export function areVersionsApart(one: string, other: string): boolean {
  const [release, own] = [one, other].map((version) => Number(/^0\.(\d+)\./.exec(version)?.[1]));
  return Number.isInteger(release + own) && !isSupportedRelease(release, own);
}

/** Says why the client or node `peer` is refused. A remedy should follow. */
export function releaseMismatch(peer: string, release: number): string {
  const runs = `${versionOf(release)}${release === UNANNOUNCED_RELEASE ? ' or older' : ''}`;
  return `${peer} runs Quorate ${runs}, but this release works only with ${versionOf(RELEASE - 1)} to ${versionOf(RELEASE + 1)}`;
}

/** Says why the member at `address` cannot be in one cluster with this node, and what to do. */
export function memberReleaseMismatch(address: string, release: number): string {
  const between = versionOf(release < RELEASE ? release + 1 : release - 1);
  return (
    `${releaseMismatch(`the member at ${address}`, release)}. ` +
    `Go through ${between}: run it on every member first, one at a time. ` +
    'Or restart all members together: stop them all, and then start each with the same release. ' +
    'If only that member is left, restart it with the release of the others, or remove it'
  );
}

function versionOf(release: number): string {
  return `0.${release}.0`;
}
