// Loaded into each application. Its telemetry and update checks are switched off by its own settings; should a later
// version gain another such call, this ends it before a name is looked up or a packet is sent.
const { Socket } = require('node:net');

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...args) {
  const [first, second] = Array.isArray(args[0]) ? args[0] : args;
  const host = typeof first === 'object' ? first.host : second;
  // The process manager that Directus imports looks for its socket in the home directory, which the test has made.
  const isOwnFile = String(typeof first === 'object' ? first.path : first).startsWith(
    process.env.HOME,
  );
  if (host === '127.0.0.1' || isOwnFile) return connect.apply(this, args);
  console.error(`refused a connection to ${host ?? JSON.stringify(first)}`);
  process.nextTick(() => this.destroy(new Error('this test allows only connections to 127.0.0.1')));
  return this;
};
