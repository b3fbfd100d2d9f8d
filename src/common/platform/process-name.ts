import { hostname } from 'node:os';
import process from 'node:process';

/** Describes this process by id and host name, so that an operator can find it. */
export function processName(pid: number = process.pid): string {
  return `process ${pid} on ${hostname()}`;
}
