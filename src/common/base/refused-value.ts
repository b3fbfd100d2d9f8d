import { shareClass } from './copies.ts';

/** Stands in for a parameter that an adapter refuses, in SQL that the application may pass to the client itself. */
export class RefusedValue {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}
shareClass(RefusedValue, 'RefusedValue');
