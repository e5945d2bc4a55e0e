/* What `setup` has decided for a host, and what its units do. The file is a stored format, and only `setup` writes it. */
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { CONFIG_FILES, findConfigFolder, readOptionalFile, type Variables } from '@etcd-kloset/hosts';
import { type ChannelSettings } from '@etcd-kloset/notify';
import { SetupError } from './errors.ts';

/** A `member` host runs etcd or its API server, and backs etcd up. A `retention` machine only maintains the store. */
export type HostRole = 'member' | 'retention';

/** A notification channel, with the content of the files that its configuration names. */
export interface HostChannel extends Omit<ChannelSettings, 'selects' | 'readSecrets' | 'addToQueue'> {
  readonly secrets: ReturnType<ChannelSettings['readSecrets']>;
}

export interface HostSettings {
  readonly role: HostRole;
  /** The name of the host's etcd member, which is unique in the cluster, or else the host name. */
  readonly name: string;
  /** The host names of the cluster's control-plane hosts that run no etcd member. */
  readonly apiServers?: readonly string[] | undefined;
  /** Set if no unit describes etcd. The host then stands for no member, and `name` is its host name. */
  readonly isEndpointOnly?: true;
  /** The path of the program that the units run. */
  readonly program: string;
  /** The `--keep-…` arguments of `forget`, for a cluster without a stored policy. */
  readonly retention: readonly string[];
  /** Absent in the files of release 0.3, whose hosts always apply `retention`. */
  readonly usesStoredPolicy?: true;
  /** Absent in the files of releases up to 0.7, which gave the hosts the operator's own credentials by default. */
  readonly hasChosenCredentials?: true;
  /** Whether this host applies the retention rules. */
  readonly prunes: boolean;
  /** The id of the store from which the operator has allowed this host to delete. */
  readonly mayDeleteFrom?: string | undefined;
  readonly extendsLocks: boolean;
  readonly channels: readonly HostChannel[];
}

/** @throws SetupError `setup.not-installed` */
export async function readHostSettings(environment: Partial<Variables>): Promise<HostSettings> {
  const file = path.join(findConfigFolder(environment), CONFIG_FILES.settings);
  const settings = parseHostSettings(await readOptionalFile(file));
  if (settings !== undefined) return settings;
  throw new SetupError('setup.not-installed', `${file} is missing or damaged`, {
    advice: 'Run `etcd-kloset setup` again.',
  });
}

/** @returns undefined for a missing or damaged file, which `setup` then replaces */
export function parseHostSettings(text: string | undefined): HostSettings | undefined {
  try {
    const settings = JSON.parse(text ?? 'null') as HostSettings | null;
    return Array.isArray(settings?.channels) && Array.isArray(settings.retention) ? settings : undefined;
  } catch {
    return undefined;
  }
}

export function formatHostSettings(settings: HostSettings): string {
  return `${JSON.stringify(settings, undefined, 2)}\n`;
}

/** When a file of the host's configuration last changed, in milliseconds since 1970. */
export async function readConfigurationTime(environment: Partial<Variables>): Promise<number> {
  const files = Object.values(CONFIG_FILES).map((name) => path.join(findConfigFolder(environment), name));
  const times = files.map((file) =>
    stat(file).then(
      ({ mtimeMs }) => mtimeMs,
      () => 0,
    ),
  );
  return Math.max(...(await Promise.all(times)));
}

export function toChannelSettings({ secrets, ...channel }: HostChannel): ChannelSettings {
  return { ...channel, readSecrets: () => secrets };
}
