// Preloaded into a node without threads. On SIGUSR2, flips one bit of the value 'balance=1' in its page memory.
const buffers = [];
globalThis.SharedArrayBuffer = new Proxy(SharedArrayBuffer, {
  construct(Real, args) {
    buffers.push(new Real(...args));
    return buffers.at(-1);
  },
});
process.on('SIGUSR2', () => {
  for (const bytes of buffers.map((buffer) => Buffer.from(buffer))) {
    for (let at = bytes.indexOf('balance=1'); at >= 0; at = bytes.indexOf('balance=1')) {
      bytes[at + 8] ^= 8;
      console.log('flipped');
    }
  }
});
