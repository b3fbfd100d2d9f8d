/** A bar that compares a size with the largest one in its table. */
export function Share({ size, most }: { readonly size: number; readonly most: number }) {
  return (
    <i class="share">
      <b style={{ width: `${(size / Math.max(1, most)) * 100}%` }} />
    </i>
  );
}
