import { hostname } from 'node:os';
import path from 'node:path';
import { type HostFiles, resolveHostPath, existsOnHost, listHostFolder, readHostText } from './host-files.ts';
import { type HostMember } from './host-member.ts';
import { type Variables } from './shell-commands.ts';

/** systemd's unit folders, in order of precedence. */
export const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

export interface UnitFile {
  /** Such as `etcd.service`, or `etcd@one.service` for an instance. */
  readonly name: string;
  readonly file: string;
  /** The text of the unit, followed by its drop-ins in the order in which they apply. */
  readonly texts: readonly string[];
  /** Whether the unit starts at boot. */
  readonly isEnabled: boolean;
}

/** Finds the service units whose name or text matches a pattern. */
export async function findUnits(files: HostFiles, pattern: RegExp): Promise<UnitFile[]> {
  const enabledUnitNames = await listEnabledUnits(files);
  const unitsByName = new Map<string, UnitFile>();
  const seenUnitFileNames = new Set<string>();
  for (const folder of UNIT_FOLDERS) {
    for (const entry of await listHostFolder(files, folder)) {
      if (!entry.endsWith('.service') || seenUnitFileNames.has(entry)) continue;
      // A masked unit, which is a link to /dev/null, also hides the units of that name in later folders.
      seenUnitFileNames.add(entry);
      const file = path.posix.join(folder, entry);
      const text = await readHostText(files, file);
      if (text === undefined || !(pattern.test(text) || pattern.test(entry))) continue;
      // An alias is a link to the unit, so the target's name is used.
      const { onHost: resolvedHostPath } = resolveHostPath(files, file);
      const unitFileName = path.posix.basename(resolvedHostPath);
      for (const name of entry.includes('@.')
        ? enabledUnitNames.filter(createTemplateInstanceMatcher(entry))
        : [unitFileName]) {
        if (unitsByName.has(name)) continue;
        const unitAndDropInTexts = [text, ...(await readDropIns(files, name))];
        unitsByName.set(name, {
          name,
          file: resolvedHostPath,
          texts: unitAndDropInTexts,
          isEnabled: enabledUnitNames.includes(name),
        });
      }
    }
  }
  return [...unitsByName.values()];
}

/** Lists the units that `systemctl enable` has linked. */
async function listEnabledUnits(files: HostFiles): Promise<string[]> {
  const names: string[] = [];
  for (const entry of await listHostFolder(files, UNIT_FOLDERS[0]!)) {
    if (!/\.(wants|requires)$/.test(entry)) continue;
    names.push(...(await listHostFolder(files, path.posix.join(UNIT_FOLDERS[0]!, entry))));
  }
  return names;
}

function createTemplateInstanceMatcher(template: string): (name: string) => boolean {
  const [prefix] = template.split('@');
  return (name) => name.startsWith(`${prefix!}@`) && !name.includes('@.');
}

async function readDropIns(files: HostFiles, unit: string): Promise<string[]> {
  const templateAndUnitNames = [unit.replace(/@.*\.service$/, '@.service'), unit];
  const dropInPathsByName = new Map<string, string>();
  for (const folder of UNIT_FOLDERS) {
    for (const name of new Set(templateAndUnitNames)) {
      const dropInFolder = path.posix.join(folder, `${name}.d`);
      if (!(await existsOnHost(files, dropInFolder))) continue;
      for (const entry of await listHostFolder(files, dropInFolder)) {
        if (entry.endsWith('.conf') && !dropInPathsByName.has(entry))
          dropInPathsByName.set(entry, path.posix.join(dropInFolder, entry));
      }
    }
  }
  const dropInTextPromises = [...dropInPathsByName]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, file]) => readHostText(files, file));
  return (await Promise.all(dropInTextPromises)).filter((text) => text !== undefined);
}

/** The commands of a service, with their environment and user. */
export interface Service {
  readonly commands: readonly (readonly string[])[];
  readonly variables: Variables;
  readonly environmentFiles: readonly string[];
  readonly user: string | undefined;
  readonly group: string | undefined;
  /** The working directory. */
  readonly folder: string;
}

/** Reads a service by name. Returns undefined if it is missing or masked. */
export async function readServiceByName(files: HostFiles, name: string): Promise<Service | undefined> {
  for (const folder of UNIT_FOLDERS) {
    if (!(await listHostFolder(files, folder)).includes(name)) continue;
    const text = await readHostText(files, path.posix.join(folder, name));
    if (text === undefined) return undefined;
    return readService(files, { name, texts: [text, ...(await readDropIns(files, name))] });
  }
  return undefined;
}

export async function readService(
  files: HostFiles,
  unit: Pick<UnitFile, 'name' | 'texts'>,
): Promise<Service> {
  const expandSpecifiers = await createSpecifierExpander(files, unit.name);
  const settings = unit.texts.flatMap((text) => parseServiceSettings(text));
  const getLastSettingValue = (key: string): string | undefined => {
    const value = listSettingValues(settings, key).at(-1);
    return value === undefined ? undefined : expandSpecifiers(value);
  };
  const variables = new Map(
    listSettingValues(settings, 'Environment').flatMap((text) =>
      splitWords(expandSpecifiers(text)).flatMap(parseAssignment),
    ),
  );
  const environmentFiles: string[] = [];
  // `EnvironmentFile=` overrides `Environment=`.
  for (const environmentFilePattern of listSettingValues(settings, 'EnvironmentFile')) {
    for (const file of await globHostFiles(
      files,
      expandSpecifiers(environmentFilePattern).replace(/^-/, ''),
    )) {
      environmentFiles.push(file);
      for (const [name, value] of parseEnvironmentFile((await readHostText(files, file)) ?? '')) {
        variables.set(name, value);
      }
    }
  }
  const workingDirectory = (getLastSettingValue('WorkingDirectory') ?? '/').replace(/^-/, '');
  return {
    commands: listSettingValues(settings, 'ExecStart').map((text) =>
      parseExecStart(expandSpecifiers(text), variables),
    ),
    variables,
    environmentFiles,
    user: getLastSettingValue('User'),
    group: getLastSettingValue('Group'),
    folder: workingDirectory === '~' ? '/root' : workingDirectory,
  };
}

/** Lists the host files that match a pattern such as `*.conf`. Only its last part may have wildcards. */
async function globHostFiles(files: HostFiles, pattern: string): Promise<string[]> {
  const { dir, base: fileNamePattern } = path.posix.parse(pattern);
  const names = await listHostFolder(files, dir);
  return names
    .filter((name) => path.posix.matchesGlob(name, fileNamePattern))
    .map((name) => path.posix.join(dir, name));
}

/** Returns the values of a repeatable setting. An empty value resets the list. */
function listSettingValues(settings: readonly [string, string][], key: string): string[] {
  const values = settings.filter(([name]) => name === key).map(([, value]) => value);
  return values.slice(values.lastIndexOf('') + 1);
}

function parseAssignment(word: string): [string, string][] {
  const separatorIndex = word.indexOf('=');
  return separatorIndex < 0 ? [] : [[word.slice(0, separatorIndex), word.slice(separatorIndex + 1)]];
}

/**
 * Splits an `ExecStart=` line as systemd does. `${NAME}` is expanded in place, and `$NAME` as a whole word is
 * split into words. The prefix `@` makes the second word the process name, and `:` turns expansion off.
 */
function parseExecStart(text: string, variables: Variables): string[] {
  const [, execPrefixCharacters, command] = /^([-@:+!|]*)([^]*)$/.exec(text)!;
  const words = splitWords(command!);
  if (execPrefixCharacters!.includes('@')) words.splice(1, 1);
  if (execPrefixCharacters!.includes(':')) return words;
  return words.flatMap((word) => {
    const variableName = /^\$(\w+)$/.exec(word)?.[1];
    if (variableName !== undefined) return splitWords(variables.get(variableName) ?? '');
    return [
      word.replace(/\$\$|\$\{(\w+)\}/g, (_, name?: string) =>
        name === undefined ? '$' : (variables.get(name) ?? ''),
      ),
    ];
  });
}

/** Returns a function that expands systemd's specifiers, such as `%H`, for this unit. */
async function createSpecifierExpander(files: HostFiles, unit: string): Promise<(text: string) => string> {
  const [, unitNameWithoutSuffix, unitNamePrefix, instance] =
    /^(([^@]*)(?:@(.*))?)\.service$/.exec(unit) ?? [];
  const machineId = (await readHostText(files, '/etc/machine-id'))?.trim();
  // If the host's file system is mounted below `/`, this process's hostname may differ from the host's.
  const hostName = files.root === '/' ? hostname() : (await readHostText(files, '/etc/hostname'))?.trim();
  const valuesBySpecifier: Readonly<Record<string, string | undefined>> = {
    '%': '%',
    n: unit,
    N: unitNameWithoutSuffix,
    p: unitNamePrefix,
    P: unitNamePrefix,
    i: instance ?? '',
    I: instance?.replaceAll('-', '/') ?? '',
    H: hostName,
    q: hostName,
    l: hostName?.split('.')[0],
    m: machineId,
    h: '/root',
    E: '/etc',
    S: '/var/lib',
    t: '/run',
    L: '/var/log',
    C: '/var/cache',
  };
  // An unknown specifier becomes `$(%x)`, which marks the value as only known at run time.
  return (text) => text.replace(/%(.)/g, (_, letter: string) => valuesBySpecifier[letter] ?? `$(%${letter})`);
}

/** Looks up the uid and gid of a user on the host. A named group replaces the user's primary group. */
export async function lookUpUidAndGid(
  files: HostFiles,
  user: string | undefined,
  group: string | undefined,
): Promise<HostMember['owner']> {
  if (user === undefined && group === undefined) return { uid: 0, gid: 0 };
  const [uid, primaryGid] = await readAccountIds(files, '/etc/passwd', user ?? 'root');
  const [gid] = group === undefined ? [primaryGid] : await readAccountIds(files, '/etc/group', group);
  return uid === undefined || gid === undefined ? undefined : { uid, gid };
}

/** Returns the ids of the entry with this name or id: the uid and gid in /etc/passwd, or the gid in /etc/group. */
async function readAccountIds(
  files: HostFiles,
  file: string,
  accountName: string,
): Promise<(number | undefined)[]> {
  const accountRecords = ((await readHostText(files, file)) ?? '').split('\n').map((line) => line.split(':'));
  const matchingAccountFields = accountRecords.find(
    ([name, , id]) => name === accountName || id === accountName,
  );
  return [matchingAccountFields?.[2], matchingAccountFields?.[3]].map((id) =>
    /^\d+$/.test(id ?? '') ? Number(id) : undefined,
  );
}

/** Returns the settings of a unit's `[Service]` section in order. */
function parseServiceSettings(text: string): [string, string][] {
  const settings: [string, string][] = [];
  let section = '';
  for (const line of splitLogicalLines(text)) {
    const sectionHeaderMatch = /^\[(.+)\]$/.exec(line);
    const settingMatch = /^([A-Za-z]+)\s*=\s*([^]*)$/.exec(line);
    if (sectionHeaderMatch !== null) section = sectionHeaderMatch[1]!;
    else if (settingMatch !== null && section === 'Service')
      settings.push([settingMatch[1]!, settingMatch[2]!]);
  }
  return settings;
}

/** Joins continued lines, and removes comments and empty lines. */
function splitLogicalLines(text: string): string[] {
  return text
    .split('\n')
    .filter((line) => !/^\s*[#;]/.test(line))
    .join('\n')
    .replace(/\\[ \t]*\n/g, ' ')
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
}

/** Parses the variables of an `EnvironmentFile=`. */
function parseEnvironmentFile(text: string): [string, string][] {
  return splitLogicalLines(text).flatMap((line) => {
    const assignmentMatch = /^([A-Za-z_]\w*)=\s*([^]*)$/.exec(line);
    return assignmentMatch === null
      ? []
      : [[assignmentMatch[1]!, unquote(assignmentMatch[2]!)] as [string, string]];
  });
}

/** Splits a text into words as systemd does, with single quotes, double quotes and backslash escapes. */
function splitWords(text: string): string[] {
  const words: string[] = [];
  for (const [word] of text.matchAll(/(?:\\[^]|"(?:\\[^]|[^"\\])*"?|'(?:\\[^]|[^'\\])*'?|[^\s"'\\])+/g)) {
    words.push(unquote(word));
  }
  return words;
}

/** Removes quotes and escapes, which may be anywhere in the text. */
function unquote(text: string): string {
  return text.replace(
    /\\([^])|"((?:\\[^]|[^"\\])*)"?|'((?:\\[^]|[^'\\])*)'?/g,
    (_, escaped?: string, doubleQuoted?: string, singleQuoted?: string) =>
      escaped ??
      (doubleQuoted ?? singleQuoted ?? '').replace(
        /\\([^])/g,
        (_match, char: string) => ESCAPES[char] ?? char,
      ),
  );
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', s: ' ', '\n': '' };
