/* Keeps one file for each cluster that this machine remembers. The files contain no secrets. */
import { randomUUID } from 'node:crypto';
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createFolderInheritingOwner } from '@etcd-kloset/storage';
import { type Environment } from '../options/resolve-options.ts';
import { resolveXdgFolder } from '../store/cache-folder.ts';
import { isReusableKeyPath } from '../store/key-command.ts';
import { type GivenKeys } from '../store/open-keys-from-options.ts';
import { UsageError } from '../usage-error.ts';

/** Each field except `installation` is the value of the option with that name. */
export interface RememberedCluster {
  readonly cluster: string;
  /** The value of `--api`, for a cluster that is read through the API. */
  readonly store: string;
  readonly storeId: string;
  readonly apiKeyFile?: string | undefined;
  readonly secondStore?: string | undefined;
  readonly ssh: readonly string[];
  readonly apiServers: readonly string[];
  readonly keyFile: readonly string[];
  readonly passphraseFile: readonly string[];
  readonly member?: string | undefined;
  readonly sshProgram?: string | undefined;
  /** What `setup` has found on the hosts. */
  readonly installation?:
    | {
        readonly atMs: number;
        /** The store's address as the hosts print it in their alerts. */
        readonly store: string;
        /** The etcd member of each host in `ssh`. */
        readonly memberNames: readonly string[];
      }
    | undefined;
}

type Identity = Pick<RememberedCluster, 'cluster' | 'storeId'>;

/** @throws UsageError if a file is damaged, because leaving it out could make another cluster of that name look unique */
export async function listRememberedClusters(environment: Environment): Promise<RememberedCluster[]> {
  const folder = findFolder(environment);
  if (folder === undefined) return [];
  const names = await readdir(folder).catch((error: unknown) => {
    // A service user may have no home folder, or one that it cannot enter.
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  });
  const files = names.filter((name) => name.endsWith('.json')).sort();
  return Promise.all(files.map((name) => readClusterFile(path.join(folder, name))));
}

/** Saves a cluster, whose addresses come from `toSavedAddress`, with absolute paths. An entry with the same name and store id is replaced. */
export async function rememberCluster(entry: RememberedCluster, environment: Environment): Promise<void> {
  const file = getClusterFile(entry, environment);
  // A key from a command or a pipe has no path that would work again.
  const toPaths = (files: readonly string[]): string[] =>
    files.filter(isReusableKeyPath).map((each) => path.resolve(each));
  const saved: RememberedCluster = {
    ...entry,
    keyFile: toPaths(entry.keyFile),
    passphraseFile: toPaths(entry.passphraseFile),
    apiKeyFile: entry.apiKeyFile && toPaths([entry.apiKeyFile])[0],
    sshProgram: entry.sshProgram && path.resolve(entry.sshProgram),
  };
  await createFolderInheritingOwner(path.dirname(file), 0o700);
  const unfinishedFile = `${file}.${randomUUID()}`;
  await writeFile(unfinishedFile, `${JSON.stringify(saved, undefined, 2)}\n`);
  await rename(unfinishedFile, file);
}

export function listKeyFiles({
  identityFile,
  keeperKeyFile,
  writerKeyFile,
  passphraseFile,
}: GivenKeys): Pick<RememberedCluster, 'keyFile' | 'passphraseFile'> {
  const keyFile = [...identityFile, keeperKeyFile, writerKeyFile].filter((file) => file !== undefined);
  return { keyFile, passphraseFile };
}

export function removeRememberedCluster(entry: Identity, environment: Environment): Promise<void> {
  return rm(getClusterFile(entry, environment));
}

/** @throws UsageError if clusters in several stores have the name, and no store id tells them apart */
export function findRememberedCluster(
  entries: readonly RememberedCluster[],
  name: string,
  storeId: string | undefined,
): RememberedCluster | undefined {
  const named = entries.filter(
    (each) => each.cluster === name && (storeId === undefined || each.storeId === storeId),
  );
  if (named.length <= 1) return named[0];
  throw new UsageError(
    `This machine remembers ${named.length} clusters named ${name}.`,
    ['Choose one:', ...named.map((each) => `  --store-id ${each.storeId}  for ${each.store}`)].join('\n'),
  );
}

function findFolder(environment: Environment): string | undefined {
  const folder = resolveXdgFolder('state', environment);
  return folder && path.join(folder, 'clusters');
}

function getClusterFile({ cluster, storeId }: Identity, environment: Environment): string {
  const folder = findFolder(environment);
  if (folder === undefined)
    throw new UsageError(
      'This user has no home folder in which to remember clusters.',
      'Set XDG_STATE_HOME.',
    );
  return path.join(folder, `${encodeURIComponent(cluster)}.${storeId}.json`);
}

async function readClusterFile(file: string): Promise<RememberedCluster> {
  try {
    const entry = JSON.parse(await readFile(file, 'utf8')) as RememberedCluster;
    const lists = [entry.ssh, entry.apiServers, entry.keyFile, entry.passphraseFile];
    const texts: unknown[] = [entry.cluster, entry.store, entry.storeId, ...lists.flat()];
    const isValid =
      lists.every(Array.isArray) && texts.every((each) => typeof each === 'string' && each !== '');
    if (!isValid || [...entry.ssh, ...entry.apiServers].some((host) => host.startsWith('-')))
      throw new Error('a field is missing or invalid');
    return entry;
  } catch (error) {
    throw new UsageError(
      `The remembered cluster in ${file} cannot be read: ${(error as Error).message}.`,
      'Give --store STORE, or delete the file and add the cluster again as its recovery sheet says.',
    );
  }
}
