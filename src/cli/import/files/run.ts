import type { DatabaseConnection } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import type { CommandInput } from '../../../settings/index.ts';
import { connectionOf, withDatabase } from '../../connection-options.ts';
import { withDevelopmentNode } from '../../development-node.ts';
import { INTERRUPTED_CODE, interruptible } from '../../terminal/interrupt.ts';
import { ProgressLine } from '../../terminal/progress-line.ts';
import { withWaitingNotice } from '../../terminal/waiting-notice.ts';
import { importFile } from './import-file.ts';
import { fileImportOf } from './options.ts';
import { counted } from './rows.ts';

/** Runs `quorate import` for a file. */
export async function importFromFile(input: CommandInput): Promise<number> {
  const [name, path] = input.exactArguments(
    2,
    'specify the database, and the file or URL to import',
  );
  const file = fileImportOf(input, path, input.required('table'));
  const servers = connectionOf(await withDevelopmentNode(input));
  return await withDatabase({ ...servers, database: name }, async (database) => {
    const connect = (signal?: AbortSignal): Promise<DatabaseConnection> =>
      withWaitingNotice(servers.servers, () => database.connection({ signal }));
    const connection = await connect();
    try {
      const rows = await interruptible((signal) =>
        importFile(file, {
          connection,
          reconnect: () => connect(signal),
          progress: new ProgressLine(),
          signal,
        }),
      );
      console.log(`imported ${counted(rows, 'row')} into ${file.table}`);
      return 0;
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === 'INTERRUPTED')) throw error;
      console.error(`quorate: ${error.message}`);
      return INTERRUPTED_CODE;
    }
  });
}
