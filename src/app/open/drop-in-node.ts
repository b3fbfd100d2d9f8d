import { sharedValue } from '../../common/base/index.ts';

/**
 * The drop-in drivers run their node from a thread of their own. They put a question here, so that `openDatabase` can
 * tell that node from the node of another instance which has the same directory by mistake.
 */
export const dropInNode: { isRunningOn?: (dir: string) => Promise<boolean> } = sharedValue(
  'drop-in-node',
  () => ({}),
);
