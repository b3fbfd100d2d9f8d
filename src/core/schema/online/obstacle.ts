/** Thrown while a migration is planned, if it cannot run online. The message says why. */
export class Obstacle extends Error {}

export function refuseIf(condition: boolean, why: string): void {
  if (condition) throw new Obstacle(why);
}
