import { isValidEndpointPattern, parseEndpoint } from '@etcd-kloset/etcd';
import { isKlosetError } from '@etcd-kloset/errors';
import { clusterName, storeName } from '@etcd-kloset/jobs/internal';
import { getUtcOffsetMs } from '@etcd-kloset/timing';
import * as z from 'zod';
import { CronExpressionParser } from 'cron-parser';
import { attachmentsSchema, credentialsSchema, storedSecretsSchema } from './credentials-schema.ts';

const DAY_SECONDS = 86_400;

/** Turns a function that returns an error message into a zod check. */
function toZodCheck(findProblem: (text: string) => string | undefined) {
  return (context: z.core.ParsePayload<string>): void => {
    const message = findProblem(context.value);
    if (message !== undefined) context.issues.push({ code: 'custom', message, input: context.value });
  };
}

/** A cluster name: one line of text without leading or trailing spaces. */
export const nameSchema = clusterName.refine(
  (name) => name.trim() === name && !/\p{Cc}/u.test(name) && name.isWellFormed() && name !== '__proto__',
  'is not a valid cluster name: up to 200 printable characters, no spaces at its ends',
);

export const endpointSchema = z
  .string()
  .max(300)
  .check(toZodCheck(findEndpointProblem))
  .meta({ description: 'host:port, http://host:port or https://host:port' });

export const ENDPOINT_PATTERN_RULE =
  'is not a host name (such as *.shop.svc), an IP address or a CIDR range, with an optional :PORT';

export const endpointPatternSchema = z
  .string()
  .max(300)
  .refine(isValidEndpointPattern, ENDPOINT_PATTERN_RULE);

/** The macros of Kubernetes' CronJobs. They are stored as five fields, which every release can read. */
const CRON_BY_MACRO = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);

export const cronSchema = z
  .string()
  .max(100)
  .overwrite((cron) => CRON_BY_MACRO.get(cron.trim()) ?? cron)
  .check(toZodCheck(findCronProblem))
  .meta({
    description: 'minute, hour, day of the month, month, day of the week; or a macro such as `@daily`',
    examples: ['17 * * * *'],
  });

export const timeZoneSchema = z
  .string()
  .max(60)
  .check(toZodCheck(findTimeZoneProblem))
  .meta({ description: 'IANA time zone', examples: ['Europe/Berlin'] });

export const MAX_LABELS = 50;

const LABEL_KEY_RULE =
  'is not a valid label key: up to 100 letters, digits, ".", "_", "/" and "-", with a letter or a digit at both ends';

/** The same labels as the CLI accepts: Kubernetes-style keys and single-line values. */
export const labelsSchema = z
  .record(
    z.string().regex(/^[A-Za-z0-9]([A-Za-z0-9._/-]{0,98}[A-Za-z0-9])?$/, LABEL_KEY_RULE),
    z
      .string()
      .max(500)
      // Equivalent to \P{Cc}, but portable to the regex engines of clients generated from the OpenAPI
      // document.
      .regex(/^[^\u0000-\u001f\u007f-\u009f]*$/, 'has characters that cannot be printed')
      .refine((value) => value.isWellFormed(), 'has an unpaired surrogate'),
  )
  .refine((labels) => Object.keys(labels).length <= MAX_LABELS, `has more than ${MAX_LABELS} labels`);

const fileName = z.string().min(1).max(500);

/**
 * The one declaration of a cluster's fields. The type `ClusterDefinition`, the configuration file's `clusters`, the API's
 * requests and view, and the BackupTarget derive from it. The order of the fields is their order in a signed definition.
 */
export const clusterDefinitionSchema = z.strictObject({
  name: nameSchema,
  store: storeName,
  endpoints: z.array(endpointSchema).min(1).max(50),
  onlyEndpoints: z.boolean().default(false).meta({
    description: 'Connects only to the configured endpoints, not to the URLs that members advertise.',
  }),
  allowedEndpoints: z.array(endpointPatternSchema).min(1).max(200).optional().meta({
    description:
      'The only addresses that services connect to, advertised member URLs included: host names with `*`, IP addresses and CIDR ranges, each with an optional `:PORT`. Default: any address.',
  }),
  tls: z
    .strictObject({
      caFile: fileName.optional(),
      certFile: fileName.optional(),
      keyFile: fileName.optional(),
      serverName: z.string().min(1).max(253).optional(),
      insecureSkipVerify: z.boolean().default(false),
    })
    .optional(),
  auth: z.strictObject({ user: z.string().min(1).max(200), passwordFile: fileName }).optional(),
  schedule: z
    .strictObject({
      cron: cronSchema,
      timeZone: timeZoneSchema.default('UTC'),
      jitterSeconds: z.number().int().min(0).max(DAY_SECONDS).default(0).meta({
        description:
          'The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay.',
      }),
      paused: z.boolean().default(false).meta({ description: 'Pauses the schedule.' }),
    })
    .optional()
    .meta({ description: 'The backup schedule.' }),
  objectiveSeconds: z
    .number()
    .int()
    .min(60)
    .max(366 * DAY_SECONDS)
    .optional(),
  followSeconds: z.number().int().min(1).max(3600).optional().meta({
    description: 'Enables continuous backup: a `follower` stores all changes at this interval. Default: off.',
  }),
  labels: labelsSchema.default({}).meta({
    description:
      'Labels that are stored with each snapshot. An API key can be limited to clusters with certain labels.',
  }),
  proof: z.enum(['all', 'source', 'none']).default('all').meta({
    description:
      'Which members verify each snapshot by their hash: all voters, the member that was read, or none, which accepts unverified snapshots.',
  }),
  // The default must not change: a controller registers a cluster again as long as the API fills in other defaults than its own.
  requireProof: z.boolean().default(false).meta({
    description: 'An unverified backup fails with either value. Only `proof: none` accepts it.',
  }),
  fullEverySeconds: z
    .number()
    .int()
    .min(3600)
    .max(7 * DAY_SECONDS)
    .optional()
    .meta({
      description:
        'The interval between full snapshots. Backups in between are incremental. Default: every backup is full.',
    }),
  attach: z.array(fileName).max(50).optional().meta({
    description: 'Files in `secrets.folder` to attach, encrypted, to each snapshot under their file names.',
  }),
  suspended: z.boolean().optional().meta({
    description:
      'Set this while etcd is intentionally stopped. It stops the schedule, continuous backup and connection tests, and the RPO does not apply.',
  }),
});

export type ClusterDefinitionInput = z.input<typeof clusterDefinitionSchema>;

/** Without `passwordFile`, the password is among the credentials. */
const auth = clusterDefinitionSchema.shape.auth.unwrap().partial({ passwordFile: true }).optional();

const endpoints = z
  .array(endpointSchema)
  .max(50)
  .default([])
  .meta({ description: 'Client URLs of its members. Omit them for a cluster that backs itself up.' });

/** Stored definitions have this field, and their credentials are encrypted for it. */
const portForward = z
  .strictObject({
    server: z.string(),
    pods: z.array(z.strictObject({ endpoint: z.string(), namespace: z.string(), name: z.string() })),
  })
  .optional()
  .meta({
    description:
      'A route by port-forwarding, which a stored definition may still have. It cannot be set, and the cluster is not backed up until its join job has replaced it.',
  });

export const tunnelKeySchema = z.string().regex(/^[\w-]{43}$/, 'is not a key of 32 bytes in Base64url');

const credentialsTag = z.string().min(1).max(200).optional().meta({
  description:
    'Any text that identifies this version of the credentials and attachments. The API returns it to admins, so that a client can tell whether it must send the credentials again.',
});

const join = z
  .strictObject({
    id: z
      .string()
      .regex(/^[0-9a-f]{32}$/, 'is not the id that `etcd-kloset join` prints')
      .meta({
        description: 'Identifies the one cluster that may update this definition with a join key.',
      }),
    member: z.string().max(253).optional().meta({
      description: 'The etcd member whose host supplies the host files.',
    }),
    etcdClusterId: z.string().max(16).optional(),
    digest: z.string().max(64).optional().meta({ description: 'The digest of what that host has sent.' }),
    renewAt: z.iso
      .datetime()
      .optional()
      .meta({ description: 'Stored definitions may have it. It has no effect.' }),
    joinKey: z
      .string()
      .max(200)
      .optional()
      .meta({ description: 'The name of the join key that the cluster uses.' }),
    keyEpoch: z.int().positive().optional().meta({
      description: "The epoch of the store's key for which the host files are encrypted.",
    }),
    servicesKey: tunnelKeySchema
      .optional()
      .meta({ description: 'The public key of `credentials.tunnelKey`.' }),
    hosts: z
      .array(z.strictObject({ endpoint: endpointSchema, key: tunnelKeySchema }))
      .max(50)
      .optional()
      .meta({
        description:
          'The public key of the job behind each endpoint. The services connect only to these jobs.',
      }),
  })
  .optional()
  .meta({
    description:
      'Set for a cluster whose join job maintains its connection and its host files. To hand a definition over to a job, set only `id`.',
  });

/** A definition with its write-only credentials and attachments, as the API accepts it. */
export const clusterRequestSchema = clusterDefinitionSchema.extend({
  endpoints,
  auth,
  portForward,
  credentials: credentialsSchema.optional(),
  attachments: attachmentsSchema.optional(),
  credentialsTag,
  join,
});
export type ClusterRequest = z.input<typeof clusterRequestSchema>;

/** The fields of a request that the API also returns. */
export const editableDefinitionSchema = clusterRequestSchema.omit({ credentials: true, attachments: true });
export type EditableDefinition = z.output<typeof editableDefinitionSchema>;

/** A definition as it is signed and stored. */
export const storedDefinitionSchema = clusterDefinitionSchema.extend({
  endpoints,
  auth,
  portForward,
  storedSecrets: storedSecretsSchema.optional(),
  credentialsTag,
  join,
});
export type StoredDefinitionInput = z.input<typeof storedDefinitionSchema>;
export type StoredDefinition = z.output<typeof storedDefinitionSchema>;

/** The fields of a cluster for which nothing is set. */
export const DEFAULT_CLUSTER_FIELDS = storedDefinitionSchema.omit({ name: true, store: true }).parse({});

function findEndpointProblem(endpoint: string): string | undefined {
  try {
    parseEndpoint(endpoint);
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    // The advice may echo the endpoint, which may contain a password.
    const { advice = '' } = error;
    const adviceRevealsEndpoint = advice.includes(endpoint.replaceAll(/^[\s"']+|[\s"'/]+$/g, ''));
    return `is not an endpoint of etcd. ${adviceRevealsEndpoint ? 'Write host:port, http://host:port or https://host:port.' : advice}`.trim();
  }
}

/** What is wrong with a cron expression of five fields; undefined when nothing is. */
function findCronProblem(cron: string): string | undefined {
  const fields = cron.trim().split(/\s+/);
  if (fields.length !== 5) {
    return 'is not a cron expression of five fields, such as "17 * * * *" (each hour, 17 minutes past)';
  }
  // The parser would pick a new random time for `H` on every call. THU is the only valid word with an H.
  if (/(?<!t)h/i.test(cron)) {
    return 'has an H, which is not supported; give a number, and use the jitter to spread the clusters';
  }
  try {
    // Without `currentDate`, the parser loads the system's time zone on every call.
    const expression = CronExpressionParser.parse(cron, { tz: 'UTC', currentDate: new Date() });
    // Some valid expressions never fire, such as 31 February. The search for the next run is slow, and every service checks
    // every definition at its start, so only expressions that select days within a month are searched.
    if (fields[2] !== '*' || /[#l]/i.test(fields[4]!)) expression.next();
    return undefined;
  } catch {
    return 'is not a cron expression that ever fires; use five fields, such as "17 * * * *" (each hour, 17 minutes past)';
  }
}

/** What is wrong with the name of a time zone; undefined when nothing is. */
function findTimeZoneProblem(timeZone: string): string | undefined {
  try {
    getUtcOffsetMs(0, timeZone);
    return undefined;
  } catch {
    return 'is not a known time zone, such as Europe/Berlin or UTC';
  }
}

/**
 * The number of runs that are sampled to find a schedule's shortest interval. It is enough for a schedule that runs on
 * several days of the week.
 */
const RUNS_SAMPLED = 10;

/** The shortest interval between two runs of a schedule, in milliseconds. */
export function computeShortestIntervalMs(
  { cron, timeZone }: { readonly cron: string; readonly timeZone: string },
  now = new Date(),
): number {
  const cronExpression = CronExpressionParser.parse(cron, { tz: timeZone, currentDate: now });
  const runTimes = Array.from({ length: RUNS_SAMPLED }, () => cronExpression.next().getTime());
  return Math.min(...runTimes.slice(1).map((time, at) => time - runTimes[at]!));
}
