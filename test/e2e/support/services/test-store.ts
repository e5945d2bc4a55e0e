import path from 'node:path';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { runJson } from '../command.ts';

/** An initialized store with its owner and writer key files. */
export interface ServicesStore {
  readonly name: string;
  readonly folder: string;
  readonly identityFile: string;
  readonly writerKeyFile: string;
}

/** The location of a store that is not in the test system's default folder. */
export interface StorePlace {
  /** A folder, or a URL that includes the login options. */
  readonly url: string;
  /** The name of another store whose keys this store shares. */
  readonly like?: string;
  /** Additional settings for the store in the configuration file. They can override its URL. */
  readonly configuration?: Partial<NonNullable<ConfigurationInput['stores']>[string]>;
}

/** A store with the keys of another one. */
export async function makeStoreWithSameKeys(
  name: string,
  folder: string,
  like: ServicesStore,
  env?: NodeJS.ProcessEnv,
): Promise<ServicesStore> {
  await runJson(['init', folder, '--copy-keys-from', like.folder], env);
  return { ...like, name, folder };
}

/** Creates a store and its key files. `folder` may be a URL, and defaults to a folder in `parent`. */
export async function makeServicesStore(
  parent: string,
  name: string,
  folder = path.join(parent, name),
  env?: NodeJS.ProcessEnv,
): Promise<ServicesStore> {
  const identityFile = path.join(parent, `${name}-identity.txt`);
  const writerKeyFile = path.join(parent, `${name}-writer.key`);
  await runJson(['init', folder, '--generate-identity', identityFile], env);
  await runJson(
    [...['keys', 'writer', '--store', folder, '--key-file', identityFile], ...['--output', writerKeyFile]],
    env,
  );
  return { name, folder, identityFile, writerKeyFile };
}

/** Returns the CLI options that open the store with the owner key. */
export function storeArguments({ folder, identityFile }: ServicesStore): string[] {
  return ['--store', folder, '--key-file', identityFile];
}
