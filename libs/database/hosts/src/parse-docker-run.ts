import path from 'node:path';
import { type HostFiles, readHostText } from './host-files.ts';
import { type Variables } from './shell-commands.ts';
import { findCommand } from './find-etcd-command.ts';
import { type Container } from './static-pods.ts';

const ENGINES = /^(docker|podman|nerdctl)$/;

/** Options of `docker run` that take no value. Every other option takes the next word, unless it contains `=`. */
const SWITCHES =
  /^(-[dit]+|-P|--(rm|detach|interactive|tty|init|privileged|read-only|publish-all|replace|no-healthcheck|oom-kill-disable|quiet))$/;

/** Describes the container that this `docker run` (or podman, or nerdctl) command starts. */
export async function parseContainerRun(
  files: HostFiles,
  words: readonly string[],
  hostVariables: Variables,
): Promise<Container | undefined> {
  const remainingArguments = [...(findCommand(ENGINES, words, hostVariables)?.args ?? [])];
  if (remainingArguments[0] === 'container') remainingArguments.shift();
  if (remainingArguments.shift() !== 'run') return undefined;
  const options: (readonly [name: string, value: string])[] = [];
  while (remainingArguments[0]?.startsWith('-') === true) {
    const word = remainingArguments.shift()!;
    const [name, value] = splitNameAndValue(word);
    if (!SWITCHES.test(word)) options.push([name, value ?? remainingArguments.shift() ?? '']);
  }
  const getOptionValues = (...names: string[]): string[] =>
    options.filter(([name]) => names.includes(name)).map(([, value]) => value);
  const [image, ...containerCommandWords] = remainingArguments;
  if (image === undefined) return undefined;

  const envFileLines: string[] = [];
  for (const file of getOptionValues('--env-file'))
    envFileLines.push(...((await readHostText(files, file)) ?? '').split('\n'));
  const variables = new Map<string, string>();
  for (const [name, value = hostVariables.get(name)] of [
    ...envFileLines,
    ...getOptionValues('-e', '--env'),
  ].map(splitNameAndValue)) {
    if (value !== undefined) variables.set(name.trim(), value);
  }
  const mounts = [
    ...getOptionValues('-v', '--volume').map((text) => text.split(':')),
    ...getOptionValues('--mount').map(parseMount),
  ];
  return {
    name: getOptionValues('--name').at(-1) ?? '',
    image,
    words: [...getOptionValues('--entrypoint').slice(-1), ...containerCommandWords],
    variables,
    toHostPath: (file) => containerPathToHostPath(mounts, file),
    runAs: parseUser(getOptionValues('-u', '--user').at(-1)),
  };
}

function splitNameAndValue(text: string): [name: string, value: string | undefined] {
  const separatorIndex = text.indexOf('=');
  return separatorIndex < 0
    ? [text, undefined]
    : [text.slice(0, separatorIndex), text.slice(separatorIndex + 1)];
}

/** @returns the source and the target */
function parseMount(text: string): string[] {
  const fields = new Map(text.split(',').map(splitNameAndValue));
  return [
    fields.get('source') ?? fields.get('src') ?? '',
    fields.get('target') ?? fields.get('destination') ?? fields.get('dst') ?? '',
  ];
}

/**
 * Translates a container path to a host path through the innermost mount. The location of a named volume is
 * unknown.
 */
function containerPathToHostPath(mounts: readonly (readonly string[])[], file: string): string | undefined {
  const [mount] = mounts
    .map(([source = '', target = '']) => ({ source, rest: path.posix.relative(target, file), target }))
    .filter(
      ({ rest: pathWithinMount, target }) =>
        target !== '' && file.startsWith('/') && !pathWithinMount.startsWith('..'),
    )
    .sort((a, b) => b.target.length - a.target.length);
  return mount?.source.startsWith('/') === true ? path.posix.resolve(mount.source, mount.rest) : undefined;
}

function parseUser(text = ''): Container['runAs'] {
  const [, uid, gid = '0'] = /^(\d+)(?::(\d+))?$/.exec(text) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}
