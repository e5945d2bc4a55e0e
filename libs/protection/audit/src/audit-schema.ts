/* The audit report of one cluster, as the CLI and the API give it. A null stands for "unknown" unless a field says otherwise. */
import * as z from 'zod';

const time = z.iso.datetime();
const seconds = z.number().nonnegative();

const rpoTimesSchema = z.object({
  metSeconds: seconds,
  missedSeconds: seconds,
  suspendedSeconds: seconds.describe(
    'The time in which the cluster was suspended, and then waited for its next backup for at most one RPO.',
  ),
  unknownSeconds: seconds.describe(
    'The time to which no stored RPO applies, or without evidence of the snapshots.',
  ),
});

export const clusterAuditSchema = z.object({
  cluster: z.string(),
  from: time,
  to: time,
  countedFrom: time.describe(
    'The RPO, the locks and the days are counted from this time. It is after `from` if the cluster was added later, and equals `to` if it was added after the period.',
  ),
  rpo: rpoTimesSchema.extend({
    metPercent: z
      .number()
      .nullable()
      .describe(
        'The share of the time in which the RPO was either met or missed, rounded down. Null if there is no such time.',
      ),
    objectivesSeconds: z.array(seconds).describe('The RPOs that applied during the period.'),
  }),
  longestGap: z
    .object({
      from: time,
      to: time,
      seconds,
      isExact: z
        .boolean()
        .describe('False if evidence is missing, so that the real gap may have been shorter.'),
    })
    .nullable()
    .describe('The longest time without a new backup. It may begin before the period.'),
  locks: z.object({
    lockedSeconds: seconds.describe(
      'The time for which a lock extension had confirmed the locks of all restore points.',
    ),
    unknownSeconds: seconds,
    protectedUntil: time
      .nullable()
      .describe('According to the last lock extension before the end of the period.'),
    failedExtensions: z.int(),
  }),
  days: z.array(
    rpoTimesSchema.extend({
      day: z.iso.date(),
      rpo: z.enum(['met', 'missed', 'suspended', 'unknown']),
      backups: z.int(),
    }),
  ),
  testRestores: z.array(
    z.object({
      time,
      method: z.string().describe('`drill`, `rehearsal`, or `file` if no etcd was started.'),
      snapshot: z.string(),
      result: z.enum(['passed', 'failed', 'after-data-loss']),
      code: z.string().nullable().describe('The error code of a failure.'),
      recoverySeconds: seconds.nullable(),
    }),
  ),
  incidentsRecordedSince: time
    .nullable()
    .describe('Problems before this time are unknown. Null if no monitor recorded any part of the period.'),
  incidents: z.array(
    z.object({
      code: z.string(),
      title: z.string(),
      severity: z.string(),
      cause: z.string(),
      since: time,
      endedAt: time.nullable().describe('Null if the problem is open, or if its end was not recorded.'),
    }),
  ),
  accessRecordedSince: time
    .nullable()
    .describe('Access before this time is unknown. Null if the journal covers no part of the period.'),
  omittedAccess: z
    .int()
    .optional()
    .describe(
      'The entries before `accessRecordedSince` that did not fit. Request a shorter period for them.',
    ),
  access: z.array(
    z.object({
      time,
      actor: z.string().describe('The user or API key, as the program that wrote the entry named it.'),
      key: z.string().describe('The role of the store key that wrote the entry.'),
      action: z
        .string()
        .describe(
          '`backup`, `download`, `read`, `restore`, `recover`, `delete`, `ticket`, `task`, `retention`, `policy`, `cluster` or `keys`.',
        ),
      detail: z.string(),
      snapshot: z.string().nullable(),
      revision: z.number().nullable(),
    }),
  ),
  unreadable: z
    .int()
    .describe('The journal entries and snapshot records that are corrupt, forged, or need a newer key.'),
  unreadStores: z
    .array(z.string())
    .optional()
    .describe('The stores with a copy that were unavailable. Access to them may be missing.'),
});

export type ClusterAudit = z.infer<typeof clusterAuditSchema>;
