import { parseTargetTime } from '@etcd-kloset/timing';
import { clusterName, storeName } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';

/** RFC 3339. */
export const time = z.iso.datetime({ offset: true }).meta({
  // The generated pattern is removed, because it is very long and adds nothing to the format.
  override: ({ jsonSchema }) => delete jsonSchema.pattern,
  examples: ['2026-11-24T19:31:45.123Z'],
});
export const count = z.number().int().nonnegative();
export const bytes = z.number().int().nonnegative();
export const revision = z.number().int().nonnegative();
export const proof = z.enum(['proven', 'mismatch', 'unproven']);

export const cluster = clusterName.meta({ description: 'The name of a cluster.', examples: ['prod-1'] });
export const store = storeName.meta({
  description: 'The name of a store in the configuration.',
  examples: ['main'],
});
export const jobId = z
  .uuid()
  .meta({ description: 'The id of a backup.', examples: ['6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10'] });
export const snapshotId = z
  .string()
  .regex(
    /^[0-9]{8}t[0-9]{9}z-[0-9a-f]{8}$/,
    'is not the id of a snapshot, such as 20261124t193145123z-9f86d081',
  )
  .meta({ description: 'The id of a snapshot.', examples: ['20261124t193145123z-9f86d081'] });
/** The reference to the latest snapshot of a cluster. */
export const LATEST = 'latest';
const snapshotReference = z
  .string()
  .regex(
    /^(?:latest|[0-9]{8}t[0-9]{9}z-[0-9a-f]{8})$/,
    'is neither the id of a snapshot, such as 20261124t193145123z-9f86d081, nor the word latest',
  )
  .meta({
    description: 'A snapshot id, or `latest` together with the `cluster` parameter.',
    examples: ['20261124t193145123z-9f86d081'],
  });

export const labels = z
  .record(z.string().min(1).max(100), z.string().max(500))
  .meta({ examples: [{ team: 'payments' }] });

/** An error with a stable code for programs and a message for people. */
export const failure = z
  .object({
    code: z.string().meta({ description: 'Stable, such as `etcd.unreachable`.' }),
    message: z.string(),
    advice: z.string().optional(),
  })
  .meta({ id: 'Failure' });

/**
 * Query parameters arrive as text. The schemas below parse them and give them their real type in the OpenAPI
 * document.
 */

function boundedIntegerSchema(min: number, max: number) {
  return z
    .string()
    .regex(/^-?[0-9]{1,9}$/, 'is not an integer')
    .transform(Number)
    .pipe(z.number().min(min, `must be at least ${min}`).max(max, `must be at most ${max}`));
}

/** A whole number. */
export function integerQuerySchema(min: number, max: number, fallback: number) {
  return boundedIntegerSchema(min, max)
    .default(fallback)
    .meta({
      override: { type: 'integer', minimum: min, maximum: max, default: fallback, pattern: undefined },
    });
}

/** A whole number without a default. */
export function optionalIntegerQuerySchema(min: number, max: number) {
  return boundedIntegerSchema(min, max)
    .optional()
    .meta({ override: { type: 'integer', minimum: min, maximum: max, pattern: undefined } });
}

/** An optional integer of up to 15 digits, which JavaScript represents exactly. */
export function optionalIntegerSchema() {
  return z
    .string()
    .regex(/^[0-9]{1,15}$/, 'is not an integer of up to 15 digits')
    .transform(Number)
    .optional()
    .meta({ override: { type: 'integer', minimum: 0, maximum: 999_999_999_999_999, pattern: undefined } });
}

/** A time in any form of the CLI's `--time`. */
export const targetTimeText = z.string().max(100);

export function optionalTimeSchema() {
  return targetTimeText
    .transform((text, context) => {
      try {
        // An unencoded `+` before the UTC offset arrives as a space.
        return parseTargetTime(text.replace(/(?<=\d:\d\d(?:\.\d+)?) +(\d\d:?\d\d)$/, '+$1'));
      } catch (error) {
        context.addIssue({ code: 'custom', message: (error as Error).message });
        return z.NEVER;
      }
    })
    .optional()
    .meta({ examples: ['2026-11-24T14:05:00Z', '10m ago', 'now'] });
}

/** Says how exact the restore point for a time, or the newest stored write, is. */
export const uncertaintyFields = {
  uncertaintySeconds: z.number().optional().meta({
    description: 'For a requested time: the state can be up to this much older than that time.',
  }),
  followerSeenAt: time.optional().meta({
    description:
      'For the newest stored write: when the follower last had every write. Later writes may be missing.',
  }),
};

/** The response header of a request for a point in time. */
export const restorePointHeaders = {
  'X-Kloset-Moment': {
    description:
      'Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write.',
    schema: z.string().optional(),
  },
};

/** A parameter that can be repeated. */
export function repeatableQuerySchema<Item extends z.ZodType<unknown, string>>(item: Item, maxItems: number) {
  return z.array(item).max(maxItems);
}

/** A label filter. A match needs all given labels. */
export const labelFilter = repeatableQuerySchema(
  z
    .string()
    .max(601)
    .regex(/^[^=]+=/, 'must be name=value'),
  20,
).meta({ description: 'Filters by a label, as `name=value`. If repeated, all labels must match.' });

/** Splits the values of a {@link labelFilter} into names and values. */
export function parseLabelFilter(
  filter: readonly string[] | undefined,
): readonly (readonly [string, string])[] {
  return (filter ?? []).map((text) => {
    const separatorIndex = text.indexOf('=');
    return [text.slice(0, separatorIndex), text.slice(separatorIndex + 1)] as const;
  });
}

/** A boolean parameter that defaults to false. */
export function booleanQuerySchema() {
  return z
    .enum(['true', 'false'])
    .default('false')
    .transform((text) => text === 'true')
    .meta({ override: { type: 'boolean', default: false, enum: undefined } });
}

export const MAX_PAGE_SIZE = 200;
/**
 * The page size limit is higher for clusters than for other lists, so that the console usually loads all clusters in
 * one request.
 */
export const MAX_CLUSTER_PAGE_SIZE = 1000;

/** The pagination parameters of every list. */
export const pageQuery = {
  limit: integerQuerySchema(1, MAX_PAGE_SIZE, 50),
  cursor: z.string().max(1000).optional().meta({ description: 'The `next` value of the previous page.' }),
};

const NO_EXTRA_FIELDS = {} as const satisfies z.ZodRawShape;

/** A page of a list; `next` is missing on the last one. */
export function buildPageSchema<Item extends z.ZodType, More extends z.ZodRawShape = typeof NO_EXTRA_FIELDS>(
  id: string,
  item: Item,
  extraFields: More = NO_EXTRA_FIELDS as More,
) {
  return z
    .object({
      items: z.array(item),
      next: z.string().optional().meta({ description: 'The cursor of the next page.' }),
      ...extraFields,
    })
    .meta({ id });
}

export const clusterParams = z.object({ cluster });
export const jobParams = z.object({ job: jobId });
export const snapshotParams = z.object({ snapshot: snapshotReference });
export const storeParams = z.object({ store });

/** The common errors of a store that has not been reached since startup. */
export const STORE_UNAVAILABLE = [
  'cluster.unreadable',
  'storage.unreachable',
  'storage.missing',
  'store.not-a-store',
  'store.hangs',
] as const;
/** The errors for a revision or time that cannot be restored. */
export const RESTORE_POINT_ERRORS = [
  'moment.compacted',
  'moment.ahead',
  'moment.no-times',
  'moment.none',
  'moment.ambiguous',
  'moment.doubtful',
] as const;
/** The parameters that narrow down a snapshot reference. */
export const snapshotScope = {
  cluster: cluster.optional(),
  store: store.optional().meta({
    description:
      'The store to use if several have the snapshot. Default: the first reachable one in the configuration.',
  }),
};

const etagText = z.string().regex(/^"[0-9]{1,15}"$/);
export const etag = { ETag: { description: 'The version, in quotes.', schema: etagText } };
export const location = {
  Location: { description: 'The path of the new resource.', schema: z.string() },
};

export const ifMatch = etagText.optional().meta({
  description: 'Applies the change only if the version still equals this ETag.',
  examples: ['"3"'],
});
/** The `If-None-Match` header is declared as an enum, because client generators skip a route whose header is a `const`. */
export const ifNoneMatch = z
  .enum(['*'])
  .optional()
  .meta({ description: 'With `*`, the request fails if the name already exists.' });

/** Decodes a query parameter that holds bytes as UTF-8 or base64. */
export function decodeQueryBytes(text: string | undefined, base64: boolean): Uint8Array | undefined {
  return text === undefined ? undefined : Buffer.from(text, base64 ? 'base64' : 'utf8');
}

export const TICKET_LIFETIME_MINUTES = 15;
