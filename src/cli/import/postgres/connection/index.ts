export { type Connected, connect, reasonOf } from './connect.ts';
export { ConnectionParameters } from './parameters.ts';
