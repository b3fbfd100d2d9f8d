import type { MemberReport } from './public.ts';

/** A link to the dashboard of another member, for the time when this page's node is gone. */
export function PageLink({ member: { address, profile } }: { readonly member: MemberReport }) {
  const url = profile?.dashboard ?? '';
  // The address comes from another node, so its scheme is checked.
  if (!/^https?:\/\//.test(url)) return null;
  return (
    <a href={url} title={`The dashboard of ${address}`}>
      its page
    </a>
  );
}
