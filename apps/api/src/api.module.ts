import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { AuditModule } from './audit/audit.module.ts';
import { AuthModule } from './auth/auth.module.ts';
import { BackupsModule } from './backups/backups.module.ts';
import { ClustersModule } from './clusters/clusters.module.ts';
import { CopiesModule } from './copies/copies.module.ts';
import { EventsModule } from './events/events.module.ts';
import { HttpModule } from './http/http.module.ts';
import { InspectionModule } from './inspection/inspection.module.ts';
import { JoinModule } from './join/join.module.ts';
import { MaintenanceModule } from './maintenance/maintenance.module.ts';
import { MonitoringModule } from './monitoring/monitoring.module.ts';
import { ServiceInfoModule } from './pages/service-info.module.ts';
import { ProblemsModule } from './problems/problems.module.ts';
import { QuotasModule } from './quotas/quotas.module.ts';
import { QueuesModule } from './queues/queues.module.ts';
import { RecoveryModule } from './recovery/recovery.module.ts';
import { RedisModule } from './redis/redis.module.ts';
import { RequestsModule } from './requests/requests.module.ts';
import { SchedulesModule } from './schedules/schedules.module.ts';
import { SnapshotsModule } from './snapshots/snapshots.module.ts';
import { StoreSessionsModule } from './store-sessions/store-sessions.module.ts';
import { StoresModule } from './stores/stores.module.ts';
import { ThawsModule } from './thaws/thaws.module.ts';
import { WebhooksModule } from './webhooks/webhooks.module.ts';
import { WorkersModule } from './workers/workers.module.ts';
import { IncidentsModule } from './incidents/incidents.module.ts';
import { TicketsModule } from './tickets/tickets.module.ts';

/** The root module of the API. */
@Module({
  imports: [
    RedisModule,
    QueuesModule,
    HttpModule,
    AuthModule,
    QuotasModule,
    AuditModule,
    ClustersModule,
    JoinModule,
    ProblemsModule,
    BackupsModule,
    WorkersModule,
    RequestsModule,
    SchedulesModule,
    SnapshotsModule,
    InspectionModule,
    IncidentsModule,
    RecoveryModule,
    TicketsModule,
    StoreSessionsModule,
    ThawsModule,
    MaintenanceModule,
    StoresModule,
    CopiesModule,
    EventsModule,
    WebhooksModule,
    MonitoringModule,
    ServiceInfoModule,
  ],
})
class ApiModule {}

export function createApiModule(boot: Boot): DynamicModule {
  return { module: ApiModule, imports: [createBootModule(boot)] };
}
