import type { Principal } from '@etcd-kloset/platform';
import { listNextDueTimes } from '@etcd-kloset/tasks';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/schedules.ts';
import { type ScheduleView } from '../contract/routes/schedules.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import type { Page } from '../http/pagination.ts';
import { ClustersService } from './clusters.service.ts';

@Controller()
export class SchedulesController {
  @Inject(ClustersService) private readonly clusters!: ClustersService;

  @Operation(routes.listSchedules)
  async list(
    @Input() { query }: InputOf<typeof routes.listSchedules>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<ScheduleView>>> {
    return okResponse(await this.clusters.listSchedules(caller, query));
  }

  @Operation(routes.previewSchedule)
  preview(
    @Input() { query: { cron, timeZone = 'UTC' } }: InputOf<typeof routes.previewSchedule>,
  ): Answer<{ nextRuns: string[] }> {
    const nextRunTimes = cron === undefined ? [] : listNextDueTimes({ cron, timeZone }, new Date(), 5);
    return okResponse({ nextRuns: nextRunTimes.map((run) => run.toISOString()) });
  }

  @Operation(routes.pauseSchedule)
  async pause(
    @Input() { params }: InputOf<typeof routes.pauseSchedule>,
    @Caller() caller: Principal,
  ): Promise<Answer<ScheduleView>> {
    return okResponse(await this.clusters.setSchedulePaused(caller, params.cluster, true));
  }

  @Operation(routes.resumeSchedule)
  async resume(
    @Input() { params }: InputOf<typeof routes.resumeSchedule>,
    @Caller() caller: Principal,
  ): Promise<Answer<ScheduleView>> {
    return okResponse(await this.clusters.setSchedulePaused(caller, params.cluster, false));
  }
}
