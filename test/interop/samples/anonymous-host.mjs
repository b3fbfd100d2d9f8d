// Keeps this machine's name out of the samples, whose locks and migration histories record who has written them.
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

os.hostname = () => 'sample-host';
syncBuiltinESMExports();
