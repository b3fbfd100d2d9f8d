export { hasSummerTime } from './posix-time-zone.ts';
export * from './time-zone.ts';
