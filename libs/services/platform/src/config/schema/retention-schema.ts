import { isPrefixPattern, PREFIX_PATTERN_RULE, formatPolicyDuration } from '@etcd-kloset/kloset';
import * as z from 'zod';
import { labelsSchema, timeZoneSchema } from '../definition-schema.ts';
import { durationSchema, textSchema, booleanSchema, integerSchema } from './scalars.ts';
import {
  mapKeepNames,
  PERIOD_UNITS,
  PERIODS,
  mapRows,
  MASS_DELETION_LIMITS,
  ROUTINE_DELETION_LISTS,
} from '@etcd-kloset/kloset/policy-settings';
import { buildDurationSchemas } from './policy-settings-schema.ts';

const keepCountSchema = (period: string) =>
  integerSchema(-1, 1_000_000)
    .optional()
    .meta({ description: `${period}. -1 means no limit.` });

/** The rules have the same names as in restic. */
const rules = {
  keepLast: keepCountSchema('Keeps this many of the newest snapshots'),
  ...mapKeepNames(PERIODS, (period) =>
    keepCountSchema(
      `How many ${period} snapshots to keep. Only ${PERIOD_UNITS[period]} with a snapshot are counted`,
    ),
  ),
  keepWithin: textSchema({
    pattern: /^(?=.)(?:\d{1,5}y)?(?:\d{1,5}m)?(?:\d{1,6}d)?(?:\d{1,7}h)?$/,
    patternMessage: 'is not a time such as 2y5m7d3h: years, months, days and hours',
  })
    .optional()
    .meta({
      description: 'Keeps all snapshots taken within this time before the newest one, such as `2y5m7d3h`.',
    }),
  timeZone: timeZoneSchema
    .optional()
    .meta({ description: 'The time zone for day boundaries. Default: UTC.' }),
};

export const retentionSchema = z.strictObject(rules);
export type RetentionInFile = z.output<typeof retentionSchema>;

export const storeRetentionSchema = retentionSchema.optional().meta({
  description:
    'The retention policy that the maintenance worker applies to each defined cluster. Default: keep everything.',
});

export const retentionForSchema = z
  .array(
    z.strictObject({
      labels: labelsSchema.meta({
        description: 'The rules apply to clusters that have all of these labels.',
      }),
      ...rules,
    }),
  )
  .max(100)
  .optional()
  .meta({
    description:
      'Retention policies by cluster label. The first match overrides `retention`. A cluster without a definition follows its stored policy.',
  });

export const maintenanceSchema = z
  .strictObject({
    ...buildDurationSchemas('maintenance'),
    paused: booleanSchema()
      .prefault(false)
      .meta({ description: 'Pauses scheduled pruning, checks and drills.' }),
  })
  .prefault({})
  .meta({ description: 'The scheduled work of the maintenance and drill workers.' });

const { hold, ...thresholds } = MASS_DELETION_LIMITS;
const PATTERN_SCHEMAS = {
  ignoreNamespaces: z
    .string()
    .regex(/^[a-z0-9*-]{1,63}$/, 'must be the name of a namespace, which may contain *'),
  ignorePrefixes: z.string().refine(isPrefixPattern, PREFIX_PATTERN_RULE),
};

export const massDeletionSchema = z
  .strictObject({
    ...mapRows(thresholds, (row) =>
      integerSchema(row.min, row.max).prefault(row.default).meta({ description: row.about }),
    ),
    ...mapRows(ROUTINE_DELETION_LISTS, ({ about }, name) =>
      z.array(PATTERN_SCHEMAS[name]).prefault([]).meta({ description: about }),
    ),
    hold: durationSchema('0s', '366d')
      .prefault(formatPolicyDuration(hold.default))
      .meta({ description: hold.about }),
  })
  .prefault({})
  .meta({
    description: 'The thresholds for the `cluster.mass-deletion` event. Detection needs continuous backup.',
  });
