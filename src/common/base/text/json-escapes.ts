/** Anything but the characters that JSON takes as they are. Surrogates count too, since a lone one needs an escape. */
const MAY_NEED_ESCAPE = /[^ !#-[\]-\ud7ff\ue000-\uffff]/;

/** Returns what `JSON.stringify` puts between the quotes. Most strings need no escape, which is faster to find out. */
export function escapedForJson(text: string): string {
  return MAY_NEED_ESCAPE.test(text) ? JSON.stringify(text).slice(1, -1) : text;
}
