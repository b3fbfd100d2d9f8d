import type { NodeProfile } from '../../common/metrics/index.ts';
import type { NodeOptions } from '../options.ts';

/** Returns the numbers of voters and stand-bys that the option `roles` asks for; undefined = roles are manual. */
export function wantedRoles(roles: NodeOptions['roles']): NodeProfile['wantedRoles'] {
  if (roles === 'manual') return undefined;
  return { voters: roles?.voters ?? 3, standbys: roles?.standbys ?? 3 };
}
