/* The settings of the configuration file that the rows of the policy's settings declare. */
import { formatPolicyDuration } from '@etcd-kloset/kloset';
import {
  DURATION_ROWS,
  type DURATION_SETTINGS,
  type DurationName,
  type DurationSetting,
  type DurationsWith,
} from '@etcd-kloset/kloset/policy-settings';
import type * as z from 'zod';
import { durationSchema } from './scalars.ts';

type Yaml = NonNullable<DurationSetting['yaml']>;
type Section = Yaml['section'];
type YamlOf<In extends Section> = (typeof DURATION_SETTINGS)[DurationsWith<{
  yaml: { section: In };
}>] extends { yaml: infer Place }
  ? Place
  : never;
type NameIn<In extends Section> = YamlOf<In> extends { name: infer Name extends string } ? Name : never;
type Given = Readonly<Record<string, unknown>>;

/** The settings of `stores.NAME.maintenance`, in milliseconds. Only one has no default. */
export type MaintenanceDurations = Readonly<
  Record<Exclude<NameIn<'maintenance'>, 'keepRetiredFor'>, number>
> & { readonly keepRetiredFor?: number | undefined };

function listRows(section: Section): {
  readonly setting: DurationName;
  readonly about: string;
  readonly defaultMs: number | undefined;
  readonly yaml: Yaml;
}[] {
  return DURATION_ROWS.flatMap(([setting, { about, defaultMs, yaml }]) =>
    yaml?.section === section ? { setting, about, defaultMs: yaml.defaultMs ?? defaultMs, yaml } : [],
  );
}

/** The defaults are applied by {@link readDurations}. */
export function buildDurationSchemas<In extends Section>(
  section: In,
): Record<NameIn<In>, z.ZodOptional<ReturnType<typeof durationSchema>>> {
  const schemas = listRows(section).map(({ about, defaultMs, yaml: { name, min, max } }) => {
    const schema = durationSchema(min, max).optional();
    const defaults = defaultMs === undefined ? {} : { documentedDefault: formatPolicyDuration(defaultMs) };
    return [name, schema.meta({ description: `${about[0]!.toUpperCase()}${about.slice(1)}.`, ...defaults })];
  });
  return Object.fromEntries(schemas) as ReturnType<typeof buildDurationSchemas<In>>;
}

export function readDurations(section: 'maintenance', given: Given): MaintenanceDurations;
export function readDurations(section: 'cluster', given: Given): Partial<Record<NameIn<'cluster'>, number>>;
export function readDurations(section: Section, given: Given): Given {
  return Object.fromEntries(
    listRows(section).map(({ defaultMs, yaml: { name } }) => [name, given[name] ?? defaultMs]),
  );
}

export function toPolicyDurations(maintenance: MaintenanceDurations): Partial<Record<DurationName, number>> {
  return Object.fromEntries(
    listRows('maintenance').map(({ setting, yaml }) => [
      setting,
      maintenance[yaml.name as keyof MaintenanceDurations],
    ]),
  );
}
