// Quorate's command line, which begins when it gets SIGUSR2. Before that it says that its code is loaded: so several begin at the same moment, however busy
// the host is.
import { once } from 'node:events';
import process from 'node:process';
import '../../../dist/app/quorate-cli.js';

const waiting = setInterval(() => undefined, 60_000);
const begin = once(process, 'SIGUSR2');
console.log('loaded');
await begin;
clearInterval(waiting);
await import('../../../bin/quorate.js');
