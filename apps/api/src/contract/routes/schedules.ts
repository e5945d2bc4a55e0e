import * as z from 'zod';
import { cluster, count, clusterParams, buildPageSchema, pageQuery, store, time } from '../common.ts';
import { defineRoute } from '../route.ts';
import { cronSchema, timeZoneSchema } from '@etcd-kloset/platform';

const scheduleSchema = z
  .object({
    cluster,
    store,
    cron: z.string(),
    timeZone: z.string(),
    paused: z.boolean(),
    jitterSeconds: count.meta({ description: 'The maximum delay of a backup after its scheduled time.' }),
    delayMs: count.meta({ description: 'The constant delay of this cluster within the jitter.' }),
    nextRuns: z
      .array(time)
      .meta({ description: 'The next five start times, including jitter. Empty while paused.' }),
  })
  .meta({ id: 'Schedule' });
export type ScheduleView = z.infer<typeof scheduleSchema>;

const schedulePage = buildPageSchema('SchedulePage', scheduleSchema);

export const listSchedules = defineRoute({
  method: 'get',
  path: '/v1/schedules',
  tag: 'Schedules',
  summary: 'List backup schedules',
  role: 'viewer',
  query: z.strictObject({ ...pageQuery, cluster: cluster.optional() }),
  answers: { 200: { description: 'One page of schedules, by cluster.', schema: schedulePage } },
  problems: ['redis.unreachable'],
});

export const previewSchedule = defineRoute({
  method: 'get',
  path: '/v1/schedule-preview',
  tag: 'Schedules',
  summary: 'Validate a cron expression and list its next runs',
  role: 'viewer',
  query: z.strictObject({
    cron: cronSchema.optional(),
    timeZone: timeZoneSchema.optional(),
  }),
  answers: {
    200: {
      description: 'The next five runs, without jitter. The list is empty without `cron`.',
      schema: z.object({ nextRuns: z.array(time) }).meta({ id: 'SchedulePreview' }),
    },
  },
  problems: [],
});

const pauseResumeRouteFields = {
  method: 'post',
  tag: 'Schedules',
  role: 'operator',
  params: clusterParams,
  answers: { 200: { description: 'The schedule.', schema: scheduleSchema } },
  problems: [
    'cluster.unknown',
    'cluster.in-configuration',
    'cluster.conflict',
    'schedule.none',
    'redis.unreachable',
    'storage.unreachable',
  ],
} as const;

export const pauseSchedule = defineRoute({
  path: '/v1/clusters/{cluster}/schedule/pause',
  summary: 'Pause a cluster’s schedule',
  description: 'The pause is saved in the cluster’s definition, so it survives a restart.',
  ...pauseResumeRouteFields,
  audit: [{ action: 'cluster', detail: 'paused the schedule' }],
  hasQuota: true,
});

export const resumeSchedule = defineRoute({
  path: '/v1/clusters/{cluster}/schedule/resume',
  summary: 'Resume a cluster’s schedule',
  ...pauseResumeRouteFields,
  audit: [{ action: 'cluster', detail: 'resumed the schedule' }],
  hasQuota: true,
});
