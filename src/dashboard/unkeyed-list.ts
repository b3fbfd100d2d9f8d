import type { VNode } from 'preact';

/** Renders a list whose items never change their order, and so need no JSX `key` attributes. */
export function unkeyedList<T>(
  entries: readonly T[],
  draw: (entry: T, index: number) => VNode,
): readonly VNode[] {
  return entries.map(draw);
}
