import { affinityOf } from './affinity.ts';
import { type Format, isTimeFormat, placesOf } from './settings.ts';
import type { Kind, Source } from './types.ts';

function chosenKind(store: Format): Kind {
  if (isTimeFormat(store)) return 'instant';
  if (store === 'real' || store === 'rounded' || placesOf(store) !== undefined) return 'decimal';
  return store === 'text' ? 'text' : 'json';
}

function declaredKind(declaredType: string): Kind {
  if (/^(?:datetime|timestamp)/i.test(declaredType)) return 'instant';
  if (/^date$/i.test(declaredType)) return 'date';
  if (/^bool/i.test(declaredType)) return 'boolean';
  if (/^(?:blob|bytea)$/i.test(declaredType)) return 'bytes';
  if (/^jsonb?$/i.test(declaredType)) return 'json';
  if (/^(?:dec|num|money)/i.test(declaredType)) return 'decimal';
  // POINT and INTERVAL have integer affinity too.
  if (/int(?:eger|\d*)\b/i.test(declaredType) && !/point/i.test(declaredType)) return 'integer';
  const affinity = affinityOf(declaredType);
  if (affinity === 'real') return 'float';
  return affinity === 'text' ? 'text' : 'any';
}

export function holdsTimes(declaredType: string): boolean {
  return ['instant', 'date'].includes(declaredKind(declaredType));
}

/** A file has no types, so its values are of the kind that the user has chosen, or else that the column declares. */
export function fileSource(declaredType: string, store: Format | undefined): Source {
  // A time that is kept as it is written is still a time, so an empty one is NULL.
  const isDeclared = store === undefined || (store === 'text' && holdsTimes(declaredType));
  const kind = isDeclared ? declaredKind(declaredType) : chosenKind(store);
  return { kind, isFile: true };
}
