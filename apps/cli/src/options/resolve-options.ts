import { withoutLineEnding } from '@etcd-kloset/errors';
import { FORMER_VARIABLES } from '@etcd-kloset/hosts/former-variables';
import { type Command } from 'commander';
import { UsageError } from '../usage-error.ts';
import {
  toFlagName,
  type Option,
  type Options,
  type OptionValues,
  toEnvVariableName,
  listEnvVariableNames,
} from './option.ts';
import { usesApi } from './store-or-api.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Where the value of an option came from. */
export type Source = 'command line' | 'environment' | 'default';

export interface ResolvedOptions<O extends Options> {
  readonly values: OptionValues<O>;
  readonly sourceOf: (name: keyof O & string) => Source;
}

/**
 * Resolves the value of each option: the command line takes precedence over the environment, and the
 * environment over the default. As in etcdctl, an empty variable counts as unset.
 *
 * @param remembered the values of a remembered cluster, which apply after the environment and count as part of it
 * @throws UsageError
 */
export function resolveOptions<O extends Options>(
  options: O,
  parsedCommand: Pick<Command, 'getOptionValue'>,
  environment: Environment,
  remembered: Readonly<Record<string, unknown>> = {},
): ResolvedOptions<O> {
  const values: Record<string, unknown> = {};
  const sourceByOptionName = new Map<string, Source>();
  for (const [name, option] of Object.entries(options)) {
    const resolvedValue: SourcedValue =
      readGivenOption(name, option, parsedCommand, environment) ??
      (remembered[name] === undefined ? undefined : { value: remembered[name], source: 'environment' });
    values[name] = resolvedValue === undefined ? option.fallback : resolvedValue.value;
    sourceByOptionName.set(name, resolvedValue?.source ?? 'default');
  }
  const sourceOf = (name: string): Source => sourceByOptionName.get(name) ?? 'default';
  if ('store' in options && 'api' in options) {
    // With the API, `store` is the API's address, which messages then name.
    if (usesApi(sourceOf)) values['store'] = values['api'];
    else values['api'] = undefined;
  }
  for (const [name, option] of Object.entries(options)) {
    const { derivedFrom, required } = option;
    // If a removed variable for a key file were ignored, the command could succeed without that key, and skip some work.
    if (derivedFrom !== undefined && [name, derivedFrom].every((each) => sourceOf(each) === 'default'))
      refuseRemovedVariable(environment, toEnvVariableName(name), toEnvVariableName(derivedFrom));
    if (required && values[name] === undefined) throw missingOptionError(name, option);
  }
  return { values: values as OptionValues<O>, sourceOf };
}

/** Returns a warning for each option that takes one value and was given several. It shows no value, because that may be secret. */
export function listRepeatedOptionWarnings(
  options: Options,
  parsedCommand: Pick<Command, 'getOptionValue'>,
): string[] {
  return Object.entries(options).flatMap(([name, { kind }]) => {
    const valueCount = new Set([parsedCommand.getOptionValue(name) as unknown].flat()).size;
    return kind === 'value' && valueCount > 1
      ? `${toFlagName(name)} takes one value, but was given ${valueCount}. Only the last one is used`
      : [];
  });
}

type SourcedValue = { readonly value: unknown; readonly source: Source } | undefined;

/** Reads one option from the command line or the environment. @throws UsageError */
export function readGivenOption(
  name: string,
  option: Option<unknown>,
  parsedCommand: Pick<Command, 'getOptionValue'>,
  environment: Environment,
): SourcedValue {
  return (
    readFromCommandLine(name, option, parsedCommand.getOptionValue(name)) ??
    readFromEnvironment(name, option, environment)
  );
}

function readFromCommandLine(name: string, option: Option<unknown>, raw: unknown): SourcedValue {
  if (raw === undefined) return undefined;
  const source = 'command line';
  if (option.kind === 'flag') return { value: raw, source };
  const parseValue = (text: string): unknown => parseOptionValue(option, text, toFlagName(name));
  if (option.kind === 'value')
    return { value: parseValue([raw as string | string[]].flat().at(-1)!), source };
  const rawListValues = raw as readonly string[];
  if (option.narrows === true && rawListValues.some((text) => splitListValue(text, option).length === 0))
    throw new UsageError(`${toFlagName(name)} is empty.`, 'Omit the option to select everything.');
  return {
    value: (option.commas
      ? rawListValues.flatMap((text) => splitListValue(text, option))
      : rawListValues
    ).map(parseValue),
    source,
  };
}

function readFromEnvironment(name: string, option: Option<unknown>, environment: Environment): SourcedValue {
  for (const variableName of listEnvVariableNames(name, option)) {
    const text = withoutLineEnding(environment[variableName] ?? '');
    if (text === '') continue;
    const parseValue = (each: string): unknown => parseOptionValue(option, each, variableName);
    const value = option.kind === 'list' ? splitListValue(text, option).map(parseValue) : parseValue(text);
    return { value, source: 'environment' };
  }
  const variableName = toEnvVariableName(name);
  const formerName = option.commandLineOnly ? undefined : FORMER_VARIABLES[variableName];
  if (formerName !== undefined) refuseRemovedVariable(environment, formerName, variableName);
  return undefined;
}

function refuseRemovedVariable(environment: Environment, removedName: string, successor: string): void {
  if (withoutLineEnding(environment[removedName] ?? '') !== '')
    throw new UsageError(`${removedName} is not a setting.`, `Rename it to ${successor}.`);
}

function parseOptionValue(option: Option<unknown>, text: string, sourceName: string): unknown {
  try {
    return option.parse(text);
  } catch (error) {
    // A password or key may have been given to the wrong option, so only short plain values are echoed.
    const shownValue = /^[\w.:/=+-]{1,60}$/.test(text) ? ` ${text}` : '';
    throw new UsageError(`${sourceName}${shownValue} ${(error as Error).message}`);
  }
}

function splitListValue(text: string, { commas: splitsAtAnySeparator }: Option<unknown>): string[] {
  return text
    .split(splitsAtAnySeparator ? /[\s,;]+/ : ',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

function missingOptionError(name: string, option: Option<unknown>): UsageError {
  return new UsageError(
    `${toFlagName(name)} is missing: ${option.about}`,
    `Give ${toFlagName(name)} ${option.placeholder ?? ''}, or set ${toEnvVariableName(name)}.`,
  );
}

/** Returns every flag that takes no value, across all commands. */
export function listBooleanFlags(commands: readonly { readonly options: Options }[]): ReadonlySet<string> {
  const flags = new Set(['--version']);
  for (const { options } of commands) {
    for (const [key, { kind }] of Object.entries(options)) {
      if (kind !== 'flag') continue;
      const flag = toFlagName(key);
      flags.add(flag).add(`--no-${flag.slice(2)}`);
    }
  }
  return flags;
}

/**
 * Rewrites etcdctl-style `--flag=true` and `--flag=false` to `--flag` and `--no-flag`, which commander
 * understands.
 */
export function normalizeBooleanFlags(words: readonly string[], flags: ReadonlySet<string>): string[] {
  const endOfOptionsIndex = words.indexOf('--');
  return words.map((word, at) => {
    const match = /^(--[a-z-]+)=(true|false)$/.exec(word);
    if (match === null || !flags.has(match[1]!) || (endOfOptionsIndex >= 0 && at > endOfOptionsIndex))
      return word;
    return match[2] === 'true' ? match[1]! : `--no-${match[1]!.slice(2)}`;
  });
}
