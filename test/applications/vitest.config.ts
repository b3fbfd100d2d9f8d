import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/applications/*.test.ts'],
    // Installing an application takes minutes, and so does its first start on a busy machine.
    testTimeout: 3_600_000,
    // The files share their installations.
    fileParallelism: false,
    expect: { poll: { timeout: 300_000 } },
    server: { deps: { external: [/\/dist\//] } },
  },
});
