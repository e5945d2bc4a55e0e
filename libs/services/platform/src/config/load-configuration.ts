import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { decodeText, decodeTextStrictly, isKlosetError, withoutLineEnding } from '@etcd-kloset/errors';
import { invalidConfigurationError, PlatformError, type Problem } from '../errors.ts';
import { assembleConfiguration } from './assemble.ts';
import { checkConsistency, findPoliciesThatKeepNothing, type ValidSections } from './check-consistency.ts';
import { type Configuration, type RedisConfig } from './configuration.ts';
import { configurationJsonSchema, listAllowedKeysAtPath, formatPath } from './json-schema.ts';
import { type Finding, toFindings } from './problems/validation-messages.ts';
import { findRedisUrlProblem } from './schema/services-schema.ts';
import {
  type ConfigurationInput,
  type FileConfiguration,
  fileSchema,
  sections,
} from './schema/file-schema.ts';
import {
  listEnvironmentSettings,
  findRemovedVariables,
  findUnknownVariables,
  withEnvironmentOverrides,
} from './source/environment-overrides.ts';
import { type Environment, readSecretSync, createVariableLookup } from './source/variables.ts';
import { type Source, parseYamlSource } from './source/yaml-source.ts';

const LARGEST_BYTES = 4 * 2 ** 20;
const DEFAULT_REDIS = 'redis://127.0.0.1:6379';
/** The default locations of the configuration file. */
const USUAL_FILES = ['etcd-kloset.yaml', '/etc/etcd-kloset/etcd-kloset.yaml'];

/**
 * Reads the configuration file, once, at boot. Without a file, the defaults and the environment variables apply.
 *
 * @param file Default: ETCD_KLOSET_CONFIG, or else the first of ./etcd-kloset.yaml and
 *   /etc/etcd-kloset/etcd-kloset.yaml that exists
 * @throws PlatformError `config.not-found`, `config.unreadable`; `config.invalid`, with all mistakes at once
 */
export function loadConfiguration(
  file: string | undefined,
  environment: Environment = process.env,
): Configuration {
  const fileFromEnvironment = withoutLineEnding(environment['ETCD_KLOSET_CONFIG'] ?? '');
  const chosenFile =
    file ??
    (fileFromEnvironment === '' ? undefined : fileFromEnvironment) ??
    USUAL_FILES.find((each) => existsSync(each));
  if (chosenFile === undefined) return buildConfigurationFromObject({}, { environment });
  const absolutePath = path.resolve(chosenFile);
  const text = readConfigurationText(absolutePath);
  const parsedYaml = parseYamlSource(text, createVariableLookup(environment));
  if (parsedYaml.unreadable.length > 0)
    throw invalidConfigurationError(absolutePath, [...parsedYaml.unreadable, ...parsedYaml.variables]);
  const config = validateAndAssemble(parsedYaml.value ?? {}, {
    environment,
    folder: path.dirname(absolutePath),
    file: absolutePath,
    source: parsedYaml,
  });
  return { ...config, isFileEmpty: text.trim() === '' && statSync(absolutePath).isFile() };
}

interface ConfigurationFromOptions {
  readonly environment?: Environment;
  /** The folder against which relative paths are resolved. Default: the working directory. */
  readonly folder?: string;
}

/** Builds a configuration from an object instead of a file. @throws PlatformError `config.invalid` */
export function buildConfigurationFromObject(
  input: ConfigurationInput,
  { environment = {}, folder: baseFolder = process.cwd() }: ConfigurationFromOptions = {},
): Configuration {
  return validateAndAssemble(input, { environment, folder: baseFolder, file: undefined, source: undefined });
}

interface BuildOptions {
  readonly environment: Environment;
  readonly folder: string;
  readonly file: string | undefined;
  readonly source: Source | undefined;
}

function validateAndAssemble(
  input: unknown,
  { environment, folder: baseFolder, file, source: parsedYaml }: BuildOptions,
): Configuration {
  const schema = configurationJsonSchema();
  if (typeof input !== 'object' || input === null || Array.isArray(input)) {
    throw invalidConfigurationError(file, [
      { path: '', line: 1, column: 1, message: 'This is not a map of keys and values.' },
    ]);
  }
  const envOverridableSettings = listEnvironmentSettings(schema);
  const { value: mergedInput, setBy: envVariableBySettingPath } = withEnvironmentOverrides(
    withoutEmptySections(input),
    envOverridableSettings,
    environment,
  );
  const parseResult = fileSchema.safeParse(mergedInput);
  const validSections = parseValidSections(mergedInput);
  const findings: Finding[] = [
    ...toFindings(parseResult.error?.issues ?? [], mergedInput, (settingPath) =>
      listAllowedKeysAtPath(schema, settingPath),
    ),
    ...checkConsistency(validSections, {
      folder: baseFolder,
      stores: getSection(mergedInput, 'stores'),
      clusters: getSection(mergedInput, 'clusters'),
    }),
    ...findPoliciesThatKeepNothing(validSections),
  ];
  const redisUrlOrFinding = resolveRedisUrl(
    parseResult.data?.redis,
    envVariableBySettingPath.has('redis.url') || envVariableBySettingPath.has('redis.urlFile'),
    baseFolder,
  );
  if ('message' in redisUrlOrFinding) findings.push(redisUrlOrFinding);
  const variableProblems = parsedYaml?.variables ?? [];
  const problems = [
    ...variableProblems,
    ...findings
      .map((finding) => addSourceLocationToFinding(finding, parsedYaml, envVariableBySettingPath))
      // A missing variable is reported once, without the follow-up error about its empty value.
      .filter((problem) => !variableProblems.some(({ path: settingPath }) => settingPath === problem.path)),
    ...findRemovedVariables(environment),
  ];
  if (!parseResult.success || 'message' in redisUrlOrFinding || problems.length > 0)
    throw invalidConfigurationError(file, problems);
  return assembleConfiguration(parseResult.data, {
    file,
    folder: baseFolder,
    redis: redisUrlOrFinding,
    unknownVariables: findUnknownVariables(envOverridableSettings, Object.keys(environment)),
  });
}

function readConfigurationText(file: string): string {
  const bytes = readConfigurationBytes(file);
  try {
    return decodeTextStrictly(bytes).replace(/\r\n?/g, '\n');
  } catch {
    const validLines = decodeText(bytes)
      .split('\ufffd', 1)[0]!
      .split(/\r\n?|\n/);
    const position = { line: validLines.length, column: validLines.at(-1)!.length + 1 };
    throw invalidConfigurationError(file, [
      { path: '', ...position, message: 'This character is not in UTF-8: save the file as UTF-8.' },
    ]);
  }
}

function readConfigurationBytes(file: string): Buffer {
  try {
    if (statSync(file).size > LARGEST_BYTES) throw new Error('it is larger than 4 MiB');
    return readFileSync(file);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') {
      throw new PlatformError('config.not-found', `There is no configuration file ${file}.`, {
        advice: 'Name it with --config or ETCD_KLOSET_CONFIG; docs/etcd-kloset.example.yaml is an example.',
        context: { file },
      });
    }
    throw new PlatformError('config.unreadable', `The configuration file ${file} cannot be read.`, {
      advice: 'Check its permissions.',
      context: { file },
      cause,
    });
  }
}

/** A section whose keys are all commented out is an empty one. */
function withoutEmptySections(input: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(input).filter(([, section]) => section !== null));
}

function parseValidSections(value: Readonly<Record<string, unknown>>): ValidSections {
  const validSections: Record<string, unknown> = {};
  for (const [name, schema] of Object.entries(sections)) {
    const parseResult = schema.safeParse(value[name] ?? (name === 'webhooks' ? [] : {}));
    if (parseResult.success) validSections[name] = parseResult.data;
  }
  // Validate entries separately, so that one invalid entry does not hide the errors of another.
  for (const name of ['stores', 'clusters'] as const) {
    validSections[name] = Object.fromEntries(
      Object.entries(getSection(value, name)).flatMap(([entryName, rawEntry]) =>
        Object.entries(sections[name].safeParse({ [entryName]: rawEntry }).data ?? {}),
      ),
    );
  }
  return validSections;
}

function getSection(
  value: Readonly<Record<string, unknown>>,
  name: string,
): Readonly<Record<string, unknown>> {
  const section = value[name];
  return typeof section === 'object' && section !== null ? (section as Record<string, unknown>) : {};
}

/** The Redis URL, or a finding about the file that should contain it. */
function resolveRedisUrl(
  redis: FileConfiguration['redis'] | undefined,
  isSetByEnvironment: boolean,
  baseFolder: string,
): Pick<RedisConfig, 'url' | 'urlFile' | 'source'> | Finding {
  const urlOrigin = isSetByEnvironment ? 'environment' : 'configuration';
  if (redis?.url !== undefined) return { url: redis.url, source: urlOrigin };
  if (redis?.urlFile === undefined) return { url: DEFAULT_REDIS, source: 'default' };
  const settingPath = ['redis', 'urlFile'];
  try {
    const urlFile = path.resolve(baseFolder, redis.urlFile);
    const url = readSecretSync(urlFile, 'redis.urlFile');
    const problem =
      findRedisUrlProblem(url) ??
      (redis.tls === undefined || /^rediss[:+]/i.test(url)
        ? undefined
        : 'does not begin with rediss://, which redis.tls requires.');
    return problem === undefined
      ? { url, urlFile, source: urlOrigin }
      : { path: settingPath, message: `names a file whose text ${problem}` };
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return { path: settingPath, message: `is not usable. ${error.message}` };
  }
}

function addSourceLocationToFinding(
  { path: settingPath, message }: Finding,
  parsedYaml: Source | undefined,
  envVariableBySettingPath: ReadonlyMap<string, string>,
): Problem {
  const envVariableName = envVariableBySettingPath.get(
    settingPath.filter((segment) => typeof segment === 'string').join('.'),
  );
  if (envVariableName !== undefined)
    return { path: `${formatPath(settingPath)} (of the variable ${envVariableName})`, message };
  return { path: formatPath(settingPath), ...parsedYaml?.findKeyPosition(settingPath), message };
}
