/* The options that lead to an etcd which no unit describes, such as one under Docker Compose. */
import path from 'node:path';
import { type CommandOptions, UsageError } from '@etcd-kloset/errors';
import { type Variables } from '@etcd-kloset/hosts';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';

const VARIABLE_BY_OPTION = {
  endpoints: 'ETCDCTL_ENDPOINTS',
  cacert: 'ETCDCTL_CACERT',
  cert: 'ETCDCTL_CERT',
  key: 'ETCDCTL_KEY',
  user: 'ETCDCTL_USER',
  passwordFile: 'ETCD_KLOSET_PASSWORD_FILE',
} as const;

type EndpointOption = keyof typeof VARIABLE_BY_OPTION;

const OPTIONS = Object.keys(VARIABLE_BY_OPTION) as EndpointOption[];
const FILE_OPTIONS = ['cacert', 'cert', 'key', 'passwordFile'] as const;
/** The units' sandbox hides these folders. */
const HOME_FOLDER = /^\/(home|root|run\/user)\//;

/** @throws UsageError if the units could not use the options */
export function requireUsableEndpointOptions({ options }: Session): void {
  if (options.user?.includes(':') === true)
    throw new UsageError(
      '--user has a password, which the recovery sheet must not contain.',
      'Put the password into a file on the hosts, and give its path to --password-file.',
    );
  const unusableFiles = FILE_OPTIONS.flatMap((name) => options[name] ?? []).filter(
    (file) => !path.isAbsolute(file) || HOME_FOLDER.test(file),
  );
  if (unusableFiles.length > 0)
    throw new UsageError(
      `The units cannot read ${unusableFiles.join(', ')}.`,
      'Give absolute paths on the hosts, outside the home folders, such as in /etc.',
    );
}

/**
 * Returns the variables with which a host connects. An option that is left out keeps the value of the host, or of
 * another host of such an installation.
 *
 * @returns undefined if only detection can find the host's etcd
 */
export function chooseEndpointVariables(
  { options }: Session,
  host: Host,
  hosts: readonly Host[],
): Variables | undefined {
  const installedHost = [host, ...hosts].find(({ settings }) => settings?.isEndpointOnly === true);
  if (options.endpoints.length === 0 && installedHost === undefined) return undefined;
  const given = { ...options, endpoints: options.endpoints.join(',') || undefined };
  return Object.fromEntries(
    OPTIONS.flatMap((option) => {
      const value = given[option] ?? installedHost?.variables[VARIABLE_BY_OPTION[option]];
      return value === undefined ? [] : [[VARIABLE_BY_OPTION[option], value]];
    }),
  );
}

/** Returns the options that set these variables again. It leaves out a password that was added to the user by hand. */
export function toEndpointOptions(variables: Variables): Pick<CommandOptions['setup'], EndpointOption> {
  return {
    ...Object.fromEntries(OPTIONS.map((option) => [option, variables[VARIABLE_BY_OPTION[option]]])),
    user: variables[VARIABLE_BY_OPTION.user]?.split(':')[0],
  };
}
