import { slug } from './slug.js';

/**
 * Returns the anchors of a document, which are its headings. A repeated heading gets a number.
 * @param {string} document
 */
export function anchors(document) {
  const text = document.replaceAll(/^```[\s\S]*?^```/gm, '');
  const counts = new Map();
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => {
    const anchor = slug(heading.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1'));
    const count = counts.get(anchor) ?? 0;
    counts.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
}
