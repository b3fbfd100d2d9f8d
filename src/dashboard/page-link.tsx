import type { MemberReport } from './public.ts';

/** A link to another member's dashboard, useful when the node that serves this page is down. */
export function PageLink({ member: { address, profile } }: { readonly member: MemberReport }) {
  const url = profile?.dashboard ?? '';
  // Another node supplied this URL, so link to it only if it is http or https, and not a `javascript:` URL.
  if (!/^https?:\/\//.test(url)) return null;
  return (
    <a href={url} title={`The dashboard of ${address}`}>
      dashboard
    </a>
  );
}
