import process from 'node:process';

export const isDeno = 'deno' in process.versions;

/** Whether this is Node.js, not Bun or Deno. Undocumented internals, such as a socket's handle, differ in them. */
export const isNode = !('bun' in process.versions || isDeno);
