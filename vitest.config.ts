import { configDefaults, defineConfig } from 'vitest/config';

/** Tests that take long: whole clusters, many seeds, every crash, real waiting. `npm test` leaves them to `npm run test:long`. */
const LONG_TESTS = [
  'proof/**/*.test.ts',
  'src/app/backups/{backup-log,backup-task,s3-client}.test.ts',
  'src/app/members/role-manager.test.ts',
  'src/app/start/adoption.test.ts',
  'src/client/coordination/{job,lock,row-changes}.test.ts',
  'src/client/transactions/interleaving.test.ts',
  'src/common/platform/directory-claim.test.ts',
  'src/core/engine/temporary-files.test.ts',
  'src/core/log/{crash,damage,page-file,recovery}.test.ts',
  'src/core/machine/{random-nesting,random-run}.test.ts',
  'src/core/machine/replication/page-file.test.ts',
  'src/core/node/requests/reading-transaction.test.ts',
  'src/migrations/{exact-versions,long-history,program,rollback}.test.ts',
  'src/migrations/run/{corrections,rolling-upgrade,template}.test.ts',
  'src/core/node/{chaos,cluster,disk-faults,little-memory,sql-cluster}.test.ts',
  'src/core/offline/refound.test.ts',
  'src/core/raft/{lease,operator,random-cluster}.test.ts',
];
const SHORT_TESTS = ['src/**/*.test.ts', 'bench/**/*.test.ts', 'test/{doors,fuzz,paths}/*.test.ts'];

const V8_FLAGS = [
  // Nearly all that tests allocate is garbage at once. With V8's usual heap, collecting it takes long.
  '--max-semi-space-size=64',
  '--heap-growing-percent=600',
  // Node 20 optimises much code that the next test no longer runs. Later versions have a cheaper compiler for that.
  ...(process.version.startsWith('v20.') ? ['--interrupt-budget=400000'] : []),
];

const isLong = process.env.LONG_TESTS !== undefined;

export default defineConfig({
  test: {
    include: isLong ? LONG_TESTS : SHORT_TESTS,
    exclude: isLong ? configDefaults.exclude : [...configDefaults.exclude, ...LONG_TESTS],
    // In .ci/run the long ones get what others leave of the processor.
    testTimeout: isLong ? 600_000 : 120_000,
    hookTimeout: isLong ? 600_000 : 120_000,
    // The defaults are too short on a busy machine.
    expect: { poll: { timeout: isLong ? 60_000 : 20_000 } },
    maxWorkers: 2,
    // Loading the modules anew for each file would take as long as the tests.
    isolate: false,
    execArgv: V8_FLAGS,
    // Node loads the modules itself. In Vitest's module runner each use of an imported name calls a chain of getters.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ['test/support/load-typescript.js', 'test/support/compare-bytes.ts'],
    sequence: { setupFiles: 'list' },
  },
});
