import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ActivityView } from './activity-view.tsx';
import { ClusterView } from './cluster-view.tsx';
import { HealthBanner } from './health.tsx';
import { guardLeaving } from './leaving.ts';
import { useLive } from './live.ts';
import { LoginView } from './login-view.tsx';
import { MigrationsView } from './migrations-view.tsx';
import { PageLink } from './page-link.tsx';
import { followSignInLink, signInReason, signOut } from './sign-in.ts';
import { sqlRunner } from './sql-runner.ts';
import { SqlView } from './sql-view.tsx';
import { TablesView } from './tables-view.tsx';
import { ThemeButton } from './theme.tsx';
import { keptToken } from './token.ts';
import { UnseenNotices } from './unseen-notices.tsx';

const VIEWS = [
  { name: 'cluster', title: 'Cluster', View: ClusterView },
  { name: 'data', title: 'Data', View: TablesView },
  { name: 'sql', title: 'SQL', View: SqlView },
  { name: 'migrations', title: 'Migrations', View: MigrationsView },
  { name: 'activity', title: 'Activity', View: ActivityView },
] as const;

/** `linkFailure` is the reason why the sign-in link that opened the page did not work. */
function Page({ linkFailure }: { readonly linkFailure: string | undefined }) {
  const [hash, setHash] = useState(location.hash);
  const live = useLive();
  useEffect(() => addEventListener('hashchange', () => setHash(location.hash)), []);
  const { cluster, failure } = live;
  // The link leaves an empty hash, so its failure is shown until the user opens a view.
  const linkRefusal = hash === '' ? linkFailure : undefined;
  const refusal = signInReason(failure);
  if (refusal !== undefined) return <LoginView refusal={linkRefusal ?? refusal} />;
  const asked = /^#\/(\w+)/.exec(hash)?.[1];
  const { name: shown, View } = VIEWS.find(({ name }) => name === asked) ?? VIEWS[0];
  const others = (cluster?.members ?? []).filter(
    ({ address, profile }) => address !== cluster?.address && profile?.dashboard !== undefined,
  );
  return (
    <>
      <header>
        <a class="brand" href="#/cluster">
          <img src="icon.svg" alt="" width="26" height="26" />
          Quorate
        </a>
        <nav aria-label="Views">
          {VIEWS.map(({ name, title }) => (
            <a key={name} href={`#/${name}`} aria-current={name === shown ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {cluster !== undefined && (
          <span class="mode" title={`served by ${cluster.address}`}>
            {cluster.canWrite ? 'read and write' : 'read only'}
          </span>
        )}
        <ThemeButton />
        {keptToken() !== undefined && (
          <button type="button" class="plain" onClick={signOut}>
            Sign out
          </button>
        )}
      </header>
      {linkRefusal !== undefined && (
        <p class="notice" role="alert">
          <b>The sign-in link did not work:</b> {linkRefusal}
        </p>
      )}
      {failure !== undefined && (
        <p class="notice bad" role="alert">
          <b>
            {failure.code === undefined
              ? `${cluster?.address ?? 'The node that serves this page'} does not answer`
              : failure.message}
            .
          </b>{' '}
          Retrying every 2 s{cluster === undefined ? '' : '; the data below is out of date'}.{' '}
          {others.length === 0
            ? 'Every other node with an HTTP port also serves this dashboard.'
            : 'These nodes also serve the dashboard:'}{' '}
          {others.map((member) => (
            <span key={member.address}>
              <code>{member.address}</code> <PageLink member={member} />{' '}
            </span>
          ))}
        </p>
      )}
      {cluster !== undefined && failure === undefined && shown !== 'cluster' && (
        <HealthBanner cluster={cluster} />
      )}
      <UnseenNotices />
      <main class={failure === undefined ? '' : 'stale'}>
        {cluster === undefined ? (
          <p class="quiet">{failure === undefined ? 'Loading the cluster status …' : ''}</p>
        ) : (
          <View live={live} cluster={cluster} hash={hash} />
        )}
      </main>
    </>
  );
}

guardLeaving();
void followSignInLink().then((failure) => {
  sqlRunner.resume();
  render(<Page linkFailure={failure} />, document.body);
});
