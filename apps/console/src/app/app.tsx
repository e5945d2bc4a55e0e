import { lazy, Suspense } from 'react';
import { Route, Router, Switch } from 'wouter';
import { useSession } from '../api/session.ts';
import { OverviewView } from '../overview/overview-view.tsx';
import { SignIn } from '../sign-in/sign-in.tsx';
import { useHashLocation } from '../ui/hash-location.ts';
import { QueryResult, Loading, NotFound } from '../ui/query-result.tsx';
import { Layout } from './layout.tsx';
import StoresView from '../stores/stores-view.tsx';
import SnapshotsView from '../snapshots/snapshots-view.tsx';
import JobsView from '../jobs/jobs-view.tsx';
import JobView from '../jobs/job-view.tsx';
import EventsView from '../events/events-view.tsx';

const AddClusterView = lazy(() => import('../cluster-form/add-cluster-view.tsx'));
const ClusterView = lazy(() => import('../cluster/cluster-view.tsx'));
const SnapshotView = lazy(() => import('../snapshot/snapshot-view.tsx'));
const StoreView = lazy(() => import('../stores/store-view.tsx'));
const AuditView = lazy(() => import('../audit/audit-view.tsx'));
const NotificationsView = lazy(() => import('../notifications/notifications-view.tsx'));

export function App() {
  const sessionQuery = useSession();
  return (
    <Router hook={useHashLocation}>
      <QueryResult query={sessionQuery}>
        {(sessionState) =>
          'key' in sessionState ? (
            <Layout user={sessionState.key}>{routes}</Layout>
          ) : (
            <SignIn openid={sessionState.signIn.openid} />
          )
        }
      </QueryResult>
    </Router>
  );
}

/** Route parameters are still percent-encoded here: see `useHashLocation`. */
const routes = (
  <Suspense fallback={<Loading />}>
    <Switch>
      <Route path="/">
        <OverviewView />
      </Route>
      <Route path="/add-cluster">
        <AddClusterView />
      </Route>
      <Route path="/clusters/:cluster/:tab?">
        {({ cluster, tab }) => <ClusterView key={cluster} name={decodeURIComponent(cluster)} tab={tab} />}
      </Route>
      <Route path="/jobs">
        <JobsView />
      </Route>
      <Route path="/jobs/:job">{({ job: jobId }) => <JobView key={jobId} id={jobId} />}</Route>
      <Route path="/snapshots">
        <SnapshotsView />
      </Route>
      <Route path="/snapshots/:snapshot/:tab?">
        {({ snapshot, tab }) => <SnapshotView snapshot={snapshot} tab={tab} />}
      </Route>
      <Route path="/stores">
        <StoresView />
      </Route>
      <Route path="/stores/:store">
        {({ store }) => <StoreView key={store} store={decodeURIComponent(store)} />}
      </Route>
      <Route path="/events">
        <EventsView />
      </Route>
      <Route path="/audit">
        <AuditView />
      </Route>
      <Route path="/notifications">
        <NotificationsView />
      </Route>
      <Route>
        <NotFound />
      </Route>
    </Switch>
  </Suspense>
);
