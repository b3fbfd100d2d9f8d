export { caseVariants } from './case-variants.ts';
export { CASEFOLD, SEARCH_KEY, type TextKey } from './text-keys.ts';
