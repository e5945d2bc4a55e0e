import { withoutLineEnding } from '@etcd-kloset/errors';
import { type JsonSchema } from '../json-schema.ts';
import { type Environment } from './variables.ts';

/** A configuration key with a scalar or list value, outside of the sections with user-defined names. */
interface Setting {
  readonly path: readonly string[];
  /** The environment variable that overrides the file. */
  readonly variable: string;
  readonly isList: boolean;
}

/** All keys that a variable of the environment can set: `limits.storeOutage` is ETCD_KLOSET_LIMITS_STORE_OUTAGE. */
export function listEnvironmentSettings(schema: JsonSchema, path: readonly string[] = []): Setting[] {
  return Object.entries(schema.properties ?? {}).flatMap(([key, propertySchema]) => {
    const propertyPath = [...path, key];
    if (propertySchema.properties !== undefined) return listEnvironmentSettings(propertySchema, propertyPath);
    const isList = propertySchema.items !== undefined;
    // Stores, clusters, keys and webhooks are too structured for a variable.
    if (propertySchema.additionalProperties !== undefined || propertySchema.items?.properties !== undefined)
      return [];
    return [{ path: propertyPath, variable: toVariableName(propertyPath), isList }];
  });
}

function toVariableName(path: readonly string[]): string {
  const words = path.map((key) => key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase());
  return `ETCD_KLOSET_${words.join('_')}`;
}

/** Conventional aliases of environment variables. */
export const VARIABLE_ALIASES: Readonly<Record<string, string>> = {
  ETCD_KLOSET_REDIS_URL: 'REDIS_URL',
  ETCD_KLOSET_REDIS_URL_FILE: 'REDIS_URL_FILE',
};

/**
 * Finds environment variables that have the prefix of a configuration section but match no setting. They are probably
 * typos. Other variables with our prefix belong to the CLI.
 */
export function findUnknownVariables(settings: readonly Setting[], names: readonly string[]): string[] {
  const knownVariables = new Set(settings.map(({ variable }) => variable));
  const sectionPrefixes = new Set(settings.map(({ path: [section] }) => `${toVariableName([section!])}_`));
  return names.filter(
    (name) =>
      !knownVariables.has(name) &&
      !NON_SETTING_VARIABLES.has(name) &&
      [...sectionPrefixes].some((sectionPrefix) => name.startsWith(sectionPrefix)),
  );
}

/** An unknown variable is only a warning, but without this one a worker would prune stores that it must leave alone. */
export function findRemovedVariables(environment: Environment): { path: string; message: string }[] {
  const [removed, current] = ['ETCD_KLOSET_WORKERS_KEEPER_STORES', 'ETCD_KLOSET_WORKERS_MAINTENANCE_STORES'];
  return environment[removed]
    ? [{ path: '', message: `${removed} is not a setting: rename it to ${current}.` }]
    : [];
}

/** The path of `redis-server` for the embedded mode is a known variable but not a setting. */
const NON_SETTING_VARIABLES = new Set(['ETCD_KLOSET_REDIS_SERVER']);

/** Both keys configure the same setting. An environment variable for either key overrides both keys in the file. */
const REDIS_ADDRESS_PATHS = ['redis.url', 'redis.urlFile'];

type Section = Record<string, unknown>;

/**
 * Applies environment variables on top of the file. Empty variables count as unset.
 *
 * @returns the merged value, and the variable that set each path
 */
export function withEnvironmentOverrides(
  value: Section,
  settings: readonly Setting[],
  environment: Environment,
): { value: Section; setBy: Map<string, string> } {
  const mergedSettings = structuredClone(value);
  const envVariableBySettingPath = new Map<string, string>();
  for (const { path, variable, isList } of settings) {
    const overridingVariableName = [variable, VARIABLE_ALIASES[variable]].find(
      (each) => each !== undefined && (environment[each] ?? '') !== '',
    );
    if (overridingVariableName === undefined) continue;
    const variableValue = withoutLineEnding(environment[overridingVariableName]!);
    setAtPath(
      mergedSettings,
      path,
      isList ? variableValue.split(',').map((each) => each.trim()) : variableValue,
    );
    envVariableBySettingPath.set(path.join('.'), overridingVariableName);
  }
  if (REDIS_ADDRESS_PATHS.some((path) => envVariableBySettingPath.has(path))) {
    for (const path of REDIS_ADDRESS_PATHS)
      if (!envVariableBySettingPath.has(path)) deleteAtPath(mergedSettings, path.split('.'));
  }
  return { value: mergedSettings, setBy: envVariableBySettingPath };
}

function deleteAtPath(section: unknown, [key, ...rest]: readonly string[]): void {
  if (typeof section !== 'object' || section === null) return;
  if (rest.length === 0) Reflect.deleteProperty(section, key!);
  else deleteAtPath((section as Section)[key!], rest);
}

/** Sets a nested value. If a parent is not a section, it is left alone for validation to report. */
function setAtPath(section: Section, [key, ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) {
    section[key!] = value;
    return;
  }
  section[key!] ??= {};
  const childSection = section[key!];
  if (typeof childSection === 'object' && !Array.isArray(childSection))
    setAtPath(childSection as Section, rest, value);
}
