#!/usr/bin/env node
import { createRequire } from 'node:module';

// Use `require`, because importing these built-in modules would load much of Node.
const { existsSync } = createRequire(import.meta.url)('node:fs');
const { process } = globalThis;

// If the reader closes the pipe early, as `head` does, exit without a stack trace.
process.stdout.on('error', () => process.exit(1));

const main = new URL('../dist/app/quorate-cli.js', import.meta.url);
if (existsSync(main)) {
  const { main: run } = await import(main.href);
  process.exitCode = await run(process.argv.slice(2));
} else {
  console.error('quorate: the package has not been built yet; run "npm run build" first');
  process.exitCode = 1;
}
