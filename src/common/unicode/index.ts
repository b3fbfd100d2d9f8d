export { caseVariants } from './case-variants.ts';
export { CASEFOLD, SEARCH_KEY, SEARCH_WORDS, type TextKey } from './text-keys.ts';
