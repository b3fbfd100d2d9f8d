/** A bar that compares a size with the largest one in its table. */
export function Share({ size, most }: { readonly size: number; readonly most: number }) {
  if (size === 0) return null;
  return (
    <i class="share">
      <b style={{ width: `${(size / most) * 100}%` }} />
    </i>
  );
}
