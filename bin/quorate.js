#!/usr/bin/env node
import { createRequire } from 'node:module';

// Use `require`, because importing these built-in modules would load much of Node.
const require = createRequire(import.meta.url);
const { existsSync } = require('node:fs');
const { process } = globalThis;

function fail(message) {
  console.error(`quorate: ${message}`);
  process.exit(1);
}

// If the reader closes the pipe early, as `head` does, exit without a stack trace.
process.stdout.on('error', () => process.exit(1));

const main = new URL('../dist/app/quorate-cli.js', import.meta.url);
if (!existsSync(main)) fail('the package has not been built yet; run "npm run build" first');
try {
  require('../dist/app/quorate-node-check.cjs');
} catch (error) {
  fail(error.message);
}
require('../dist/app/quorate-compile-cache.cjs').enableCompileCache();
const { main: run } = await import(main.href);
process.exitCode = await run(process.argv.slice(2));
