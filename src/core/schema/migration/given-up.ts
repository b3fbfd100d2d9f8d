import { QuorateError, shellCommand } from '../../../common/base/index.ts';

/** Thrown if a migration is given up because it would not end (ML5). Only an operator starts it again. */
export class GivenUp extends QuorateError {
  /** The message without the migration's name and the command. */
  readonly why: string;

  /** `reason` follows the word "because", and ends with the remedy. */
  constructor(name: string, reason: string) {
    const why = `the migration was stopped, because ${reason}. Then start it again`;
    super('MIGRATION_STUCK', `${name}: ${why}: ${shellCommand`quorate migrate repair ${name}`}`);
    this.why = why;
  }
}
