import type { MemberReport } from './public.ts';

/** A link to another member's dashboard, useful when the node that serves this page is down. */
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
