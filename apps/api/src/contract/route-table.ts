import { type NamedRoute, type Route } from './route.ts';
import * as audit from './routes/audit.ts';
import * as backups from './routes/backups.ts';
import * as clusters from './routes/clusters.ts';
import * as events from './routes/events.ts';
import * as incidents from './routes/incidents.ts';
import * as join from './routes/join.ts';
import * as look from './routes/inspection.ts';
import * as maintenance from './routes/maintenance.ts';
import * as openProblems from './routes/open-problems.ts';
import * as recovery from './routes/recovery.ts';
import * as retention from './routes/retention.ts';
import * as schedules from './routes/schedules.ts';
import * as service from './routes/service-info.ts';
import * as session from './routes/session.ts';
import * as snapshots from './routes/snapshots.ts';
import * as storeSessions from './routes/store-sessions.ts';
import * as stores from './routes/stores.ts';
import * as thaws from './routes/thaws.ts';
import * as tickets from './routes/restore-tickets.ts';
import * as workers from './routes/workers.ts';

const ROUTE_MODULE_EXPORTS = {
  ...clusters,
  ...join,
  ...openProblems,
  ...backups,
  ...workers,
  ...snapshots,
  ...look,
  ...incidents,
  ...recovery,
  ...tickets,
  ...storeSessions,
  ...thaws,
  ...retention,
  ...stores,
  ...maintenance,
  ...schedules,
  ...audit,
  ...events,
  ...session,
  ...service,
};
type Subjects = typeof ROUTE_MODULE_EXPORTS;

/** The routes by operation id. The route modules also export schemas, which are filtered out. */
export const OPERATIONS = Object.fromEntries(
  Object.entries(ROUTE_MODULE_EXPORTS).filter(([, each]) => 'answers' in each),
) as { readonly [Id in keyof Subjects as Subjects[Id] extends Route ? Id : never]: Subjects[Id] };

/** Every route of the API. The console, `/docs` and `/queues` are served separately. */
export const ROUTES: readonly NamedRoute[] = Object.entries(OPERATIONS).map(([operationId, route]) => ({
  operationId,
  ...route,
}));
