import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/browser/**/*.test.ts'],
    testTimeout: 60_000,
    // One second is too short on a busy machine.
    expect: { poll: { timeout: 20_000 } },
    hookTimeout: 60_000,
    maxWorkers: 1,
    // Vitest would transform the hundreds of modules of the build.
    server: { deps: { external: [/\/dist\//] } },
  },
});
