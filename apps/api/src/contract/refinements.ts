/**
 * zod omits refinements and transformations from a JSON schema, so the OpenAPI document would allow values that the
 * API rejects. This table states them in JSON Schema's terms.
 */
import {
  cronSchema,
  endpointPatternSchema,
  endpointSchema,
  labelsSchema,
  MAX_LABELS,
  nameSchema,
  timeZoneSchema,
} from '@etcd-kloset/platform';
import type * as z from 'zod';
import { targetTimeText } from './common.ts';

/** The string formats that this API adds to those of JSON Schema. No regular expression can describe them. */
export const FORMATS = {
  'past-time':
    'a time between 1970 and now: RFC 3339, a date, a Unix timestamp, the output of `date`, a duration such as `10m ago`, or `now`',
  cron: 'a cron expression of five fields that fires at least once',
  'time-zone': 'the name of an IANA time zone',
  'etcd-endpoint': '`host:port`, `http://host:port` or `https://host:port`',
  'endpoint-pattern': 'a host name with `*`, an IP address or a CIDR range, with an optional `:PORT`',
} as const;
export type Format = keyof typeof FORMATS;

interface Keywords {
  readonly format?: Format;
  readonly pattern?: string;
  readonly maxProperties?: number;
  readonly not?: { readonly const: string };
}

const CONTROL = String.raw`\u0000-\u001f\u007f-\u009f`;
/**
 * The whitespace characters that `trim` removes. They are listed explicitly, because `\s` differs between the regular
 * expression engines of generated clients.
 */
const SPACE = String.raw` \u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff`;

export const REFINEMENTS: ReadonlyMap<z.core.$ZodType, Keywords> = new Map<z.core.$ZodType, Keywords>([
  [targetTimeText, { format: 'past-time' }],
  [cronSchema, { format: 'cron' }],
  [timeZoneSchema, { format: 'time-zone' }],
  [endpointSchema, { format: 'etcd-endpoint' }],
  [endpointPatternSchema, { format: 'endpoint-pattern' }],
  [labelsSchema, { maxProperties: MAX_LABELS }],
  [
    nameSchema,
    {
      pattern: `^[^${CONTROL}${SPACE}]([^${CONTROL}]*[^${CONTROL}${SPACE}])?$`,
      not: { const: '__proto__' },
    },
  ],
]);

/** The `override` hook of zod's JSON Schema conversion. */
export function addRefinementsToJsonSchema({
  zodSchema,
  jsonSchema,
}: {
  zodSchema: z.core.$ZodType;
  jsonSchema: object;
}): void {
  Object.assign(jsonSchema, REFINEMENTS.get(zodSchema));
}
