/* Reads the variables of this host's backup.env. Commands load this module on demand. */
import path from 'node:path';
import { ALLOW_HTTP_VARIABLE, describeError, suggestClosestName } from '@etcd-kloset/errors';
import {
  CONFIG_FILES,
  findConfigFolder,
  listUnreadableLines,
  parseEnvironmentFile,
  parseExportedVariables,
  readHostVariables,
  readOptionalFile,
  type Variables,
} from '@etcd-kloset/hosts';
import { allCommands } from '../commands/all-commands.ts';
import { listEnvVariableNames } from '../options/option.ts';
import { type Environment } from '../options/resolve-options.ts';

const PREFIX = 'ETCD_KLOSET_';
const VARIABLES_WITHOUT_OPTION = [
  ALLOW_HTTP_VARIABLE,
  'ETCD_KLOSET_PASSWORD',
  'ETCDCTL_PASSWORD',
  'ETCDCTL_API',
];

/**
 * Returns the host's variables that the environment lacks, and warns about lines that have no effect.
 *
 * @param unitFile the `EnvironmentFile=` of the running unit, if it has one
 */
export async function loadHostVariables(
  environment: Environment,
  unitFile: string | undefined,
  warn: (sentence: string) => void,
): Promise<Variables> {
  const variables = unitFile === undefined ? await readHostVariables(environment) : undefined;
  const file = unitFile ?? path.join(findConfigFolder(environment), CONFIG_FILES.variables);
  // An unreadable file is only a warning, so that a unit whose permissions were restricted still takes backups.
  const text = (await readOptionalFile(file).catch((error: unknown) => warn(describeError(error)))) ?? '';
  for (const mistake of findIgnoredSettings(text)) warn(`${file}: ${mistake}`);
  return variables ?? parseExportedVariables(text);
}

/** Variables of other programs, such as a proxy or a secret manager, are not reported. Values are never quoted. */
export function findIgnoredSettings(text: string): string[] {
  const knownNames = allCommands
    .flatMap(({ options }) =>
      Object.entries(options).flatMap(([key, option]) => listEnvVariableNames(key, option)),
    )
    .concat(VARIABLES_WITHOUT_OPTION);
  // Names are compared without their prefix, which would make all of them look similar.
  const knownSuffixes = knownNames.flatMap((name) =>
    name.startsWith(PREFIX) ? name.slice(PREFIX.length) : [],
  );
  const unknownNames = Object.keys(parseEnvironmentFile(text)).filter(
    (name) =>
      !knownNames.includes(name) &&
      (/^ETCD|KLOSET/i.test(name) || (name !== 'USER' && knownSuffixes.includes(name))),
  );
  return [
    ...unknownNames.map((name) => {
      const suffix = suggestClosestName(
        name.replace(/^(\w*KLOSET|ETCDCTL|ETCD(_KL[A-Z]+)?)_/i, ''),
        knownSuffixes,
      );
      return `${name} is not a setting, and has no effect${suffix === undefined ? '' : `; did you mean ${PREFIX}${suffix}?`}`;
    }),
    ...listUnreadableLines(text).map(
      (line) => `line ${line} is not of the form NAME=VALUE, and has no effect`,
    ),
  ];
}
