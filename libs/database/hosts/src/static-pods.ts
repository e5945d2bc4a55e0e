import path from 'node:path';
import { runAndCollectHostError, type HostError } from './errors.ts';
import { type HostFiles, listHostFolder, readHostText } from './host-files.ts';
import { type Variables } from './shell-commands.ts';
import { getField, asList, parseYaml, asString } from './yaml.ts';

/** The parts of a container specification that determine what it runs. */
export interface Container {
  readonly name: string;
  readonly image: string;
  /** `command` and `args`, with the container's variables expanded. */
  readonly words: readonly string[];
  readonly variables: Variables;
  /** The paths in the container at which the volumes of a pod are mounted. */
  readonly mountPaths?: readonly string[];
  /** Translates a container path to a host path. Returns undefined if no hostPath volume contains it. */
  readonly toHostPath: (path: string) => string | undefined;
  readonly runAs: { readonly uid: number; readonly gid: number } | undefined;
}

export interface Pod {
  readonly name: string;
  readonly namespace: string;
  readonly containers: readonly Container[];
  /** The host paths that its containers and init containers mount. */
  readonly mounts: readonly { readonly hostPath: string; readonly isReadOnly: boolean }[];
}

export interface Manifest {
  readonly file: string;
  readonly pods: readonly Pod[];
}

/**
 * Reads a folder of static pods. Like the kubelet, it reads every file whose name does not start with a dot,
 * including `etcd.yaml.bak`. Files that cannot be read or parsed are added to `problems`.
 */
export async function readManifestFolder(
  files: HostFiles,
  folder: string,
  problems: HostError[],
): Promise<Manifest[]> {
  const names = await runAndCollectHostError(problems, () => listHostFolder(files, folder));
  const manifests: Manifest[] = [];
  for (const name of names ?? []) {
    if (name.startsWith('.')) continue;
    const file = path.posix.join(folder, name);
    const manifest = await runAndCollectHostError(problems, () => readManifest(files, file));
    if (manifest !== undefined) manifests.push(manifest);
  }
  return manifests;
}

export async function readManifest(files: HostFiles, file: string): Promise<Manifest | undefined> {
  const text = await readHostText(files, file);
  return text === undefined ? undefined : { file, pods: parsePods(parseYaml(text, file)) };
}

/** Extracts the pods from the documents of a manifest. */
export function parsePods(documents: readonly unknown[]): Pod[] {
  return documents.flatMap((document) => {
    if (getField(document, 'kind') === 'PodList') return parsePods(asList(getField(document, 'items')));
    const containers = asList(getField(document, 'spec', 'containers'));
    if (containers.length === 0) return [];
    return [
      {
        name: asString(getField(document, 'metadata', 'name')) ?? '',
        namespace: asString(getField(document, 'metadata', 'namespace')) ?? '',
        containers: containers.map((container) => parseContainer(document, container)),
        mounts: [...containers, ...asList(getField(document, 'spec', 'initContainers'))]
          .flatMap((container) => parseMounts(document, container))
          .flatMap(({ outside, isReadOnly }) =>
            outside === undefined ? [] : { hostPath: path.posix.resolve('/', outside), isReadOnly },
          ),
      },
    ];
  });
}

function parseContainer(pod: unknown, container: unknown): Container {
  const variables = parseLiteralEnvVariables(container);
  const commandAndArgs = [...asList(getField(container, 'command')), ...asList(getField(container, 'args'))];
  return {
    name: asString(getField(container, 'name')) ?? '',
    image: asString(getField(container, 'image')) ?? '',
    words: commandAndArgs.map((word) => expandVariables(asString(word) ?? '', variables)),
    variables,
    mountPaths: asList(getField(container, 'volumeMounts')).flatMap(
      (mount) => asString(getField(mount, 'mountPath')) ?? [],
    ),
    toHostPath: createMountResolver(pod, container),
    runAs: parseRunAs(pod, container),
  };
}

/**
 * Returns a container's command line. Without a command, an image that is named after `program` is assumed to
 * run it.
 */
export function resolveCommandLine({ words, image }: Container, program: string): readonly string[] {
  const hasNoProgramName = words.length === 0 || words[0]!.startsWith('-');
  return hasNoProgramName && new RegExp(`(^|/)${program}([:@]|$)`).test(image) ? [program, ...words] : words;
}

/** Returns the variables that have a literal value. Those with `valueFrom` are only known at run time. */
function parseLiteralEnvVariables(container: unknown): Variables {
  const variables = new Map<string, string>();
  for (const entry of asList(getField(container, 'env'))) {
    const name = asString(getField(entry, 'name'));
    const value = asString(getField(entry, 'value'));
    if (name !== undefined && value !== undefined) variables.set(name, expandVariables(value, variables));
  }
  return variables;
}

/** Expands `$(NAME)` as Kubernetes does: `$$` is a dollar sign, and an unknown name is kept. */
function expandVariables(text: string, variables: Variables): string {
  return text.replace(/\$\$|\$\(([\w.-]+)\)/g, (matchedText, name: string | undefined) =>
    name === undefined ? '$' : (variables.get(name) ?? matchedText),
  );
}

function parseMounts(
  pod: unknown,
  container: unknown,
): { inside: string; outside: string | undefined; isReadOnly: boolean }[] {
  const volumes = asList(getField(pod, 'spec', 'volumes'));
  return asList(getField(container, 'volumeMounts')).map((mount) => {
    const volume = volumes.find((each) => getField(each, 'name') === getField(mount, 'name'));
    const hostPath = asString(getField(volume, 'hostPath', 'path'));
    const subPath = asString(getField(mount, 'subPath'));
    return {
      inside: trimTrailingSlashes(asString(getField(mount, 'mountPath')) ?? ''),
      outside:
        hostPath === undefined
          ? undefined
          : trimTrailingSlashes(hostPath) + (subPath === undefined ? '' : `/${subPath}`),
      isReadOnly: getField(mount, 'readOnly') === true,
    };
  });
}

function createMountResolver(pod: unknown, container: unknown): (path: string) => string | undefined {
  const mounts = parseMounts(pod, container);
  // The innermost mount takes precedence.
  mounts.sort((a, b) => b.inside.length - a.inside.length);
  return (path) => {
    const mount = mounts.find(
      ({ inside: mountPath }) => path === mountPath || path.startsWith(`${mountPath}/`),
    );
    if (mount?.outside === undefined) return undefined;
    return mount.outside + trimTrailingSlashes(path.slice(mount.inside.length)) || '/';
  };
}

/** Removes trailing slashes, so the root becomes the empty string. */
function trimTrailingSlashes(path: string): string {
  return path.replace(/\/+$/, '');
}

function parseRunAs(pod: unknown, container: unknown): { uid: number; gid: number } | undefined {
  const getSecuritySetting = (name: string): unknown =>
    getField(container, 'securityContext', name) ?? getField(pod, 'spec', 'securityContext', name);
  const uid = getSecuritySetting('runAsUser');
  const gid = getSecuritySetting('runAsGroup');
  return typeof uid === 'number' ? { uid, gid: typeof gid === 'number' ? gid : 0 } : undefined;
}
