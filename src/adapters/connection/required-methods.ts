import { QuorateError } from '../../common/base/index.ts';

/**
 * Throws INVALID_ARGUMENT if an object of an ORM lacks one of the methods that an adapter replaces. `label` names the object
 * in the message. List only methods without which the adapter fails anyway, so that no working version is refused.
 */
export function requireMethods(label: string, owner: unknown, names: readonly string[]): void {
  const missing = names.find((name) => typeof Object(owner)[name] !== 'function');
  if (missing === undefined) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    `Quorate needs the method ${missing} of ${label}, which the installed version does not have. Install a tested version (docs/integrations/orms.md)`,
  );
}
