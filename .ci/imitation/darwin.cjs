// Tells Quorate and its tests that they run on macOS. Node and other packages still hear "linux", since they choose
// their native code by it.
const { syncBuiltinESMExports } = require('node:module');
const threads = require('node:worker_threads');

/** Returns the file of the function that has called `callee`. */
function callerOf(callee) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, [call]) => call?.getFileName() ?? '';
  Error.stackTraceLimit = 1;
  const trace = {};
  Error.captureStackTrace(trace, callee);
  const file = trace.stack;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return file;
}

function platform() {
  const file = callerOf(platform);
  const inPackage = file.split('/node_modules/').slice(1).at(-1);
  const isOurs = inPackage?.startsWith('quorate/') ?? !file.startsWith('node:');
  return isOurs ? 'darwin' : 'linux';
}

Object.defineProperty(process, 'platform', { get: platform, configurable: true });

// A thread with options of its own would not load this file.
threads.Worker = class extends threads.Worker {
  constructor(file, options = {}) {
    const execArgv = options.execArgv && [...options.execArgv, '--require', __filename];
    super(file, { ...options, execArgv });
  }
};
syncBuiltinESMExports();
