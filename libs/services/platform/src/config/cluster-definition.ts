import { type RetentionRules } from '@etcd-kloset/kloset';
import { type StoredSecrets } from './credentials-schema.ts';
import { type StoredDefinition } from './definition-schema.ts';

/** The validation message for `fullEvery` without `proof: all`. */
export const NEEDS_PROOF = 'needs proof: all. An incremental snapshot must be verified by all members.';

type DeepReadonly<Value> = { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> };

/**
 * How a cluster is reached and when it is backed up. The definition holds no secrets. They are kept in files, or stored
 * encrypted beside the definition. `clusterDefinitionSchema` declares the fields that are not listed here.
 */
export interface ClusterDefinition extends DeepReadonly<Omit<StoredDefinition, 'auth' | 'storedSecrets'>> {
  readonly auth?: ClusterAuth | undefined;
  /** Which credentials and attachments are stored, encrypted, beside the definition. */
  readonly storedSecrets?: StoredSecrets | undefined;
  /** Overrides the store's retention policy. Only the configuration file can set it. */
  readonly retention?: RetentionRules | undefined;
  /** `store`: registered through the API. `discovered`: the cluster has backups in a store, but no definition. */
  readonly origin: 'configuration' | 'store' | 'discovered';
}

/** Whether `setup` or another program takes the cluster's backups. The services never connect to such a cluster. */
export function backsItselfUp({ endpoints }: Pick<ClusterDefinition, 'endpoints'>): boolean {
  return endpoints.length === 0;
}

/** Whether the services reach the cluster through its join jobs. */
export function hasTunnel({ join }: Pick<ClusterDefinition, 'join'>): boolean {
  return join?.hosts !== undefined;
}

/** Whether the definition was written for a join job without a tunnel, or for port-forwarding. */
export function needsNewJoinManifest(cluster: Pick<ClusterDefinition, 'join' | 'portForward'>): boolean {
  return cluster.portForward !== undefined || (cluster.join?.member !== undefined && !hasTunnel(cluster));
}

/** Whether the jobs of a majority of the members have joined. Before that, no backup could be verified. */
export function hasJoinedMajority({
  join,
  endpoints,
}: Pick<ClusterDefinition, 'join' | 'endpoints'>): boolean {
  return 2 * (join?.hosts?.length ?? 0) > endpoints.length;
}

/** Returns the cluster's schedule, unless that is paused or the cluster is suspended. */
export function getActiveSchedule({
  schedule,
  suspended,
}: Pick<ClusterDefinition, 'schedule' | 'suspended'>): ClusterSchedule | undefined {
  return suspended === true || schedule?.paused === true ? undefined : schedule;
}

/** Returns the interval of continuous backup, unless the cluster is suspended. */
export function getActiveFollowSeconds({
  followSeconds,
  suspended,
}: Pick<ClusterDefinition, 'followSeconds' | 'suspended'>): number | undefined {
  return suspended === true ? undefined : followSeconds;
}

const CONNECTION_SETTINGS = [
  'tls',
  'auth',
  'portForward',
  'credentials',
  'schedule',
  'follow',
  'followSeconds',
  'fullEvery',
  'fullEverySeconds',
  'attach',
  'attachments',
  'suspended',
];

/** The validation message for a definition that lacks `endpoints`, although it asks the services to connect. */
export function findMissingEndpointsMessage(
  definition: Pick<ClusterDefinition, 'endpoints'>,
): string | undefined {
  const [setting] =
    Object.entries<unknown>(definition).find(
      ([key, value]) => value !== undefined && CONNECTION_SETTINGS.includes(key),
    ) ?? [];
  return setting !== undefined && backsItselfUp(definition)
    ? `is required with ${setting}. Omit both for a cluster that backs itself up.`
    : undefined;
}

/** PEM files: absolute paths, or relative ones below `secrets.folder` for a cluster that was registered through the API. */
export type ClusterTls = NonNullable<ClusterDefinition['tls']>;

/** If neither `passwordFile` nor `passwordEnv` is set, the password comes from the cluster's stored credentials. */
interface ClusterAuth extends Readonly<NonNullable<StoredDefinition['auth']>> {
  /** The environment variable that holds the password. Only the configuration file can set it. */
  readonly passwordEnv?: string | undefined;
}

export type ClusterSchedule = NonNullable<ClusterDefinition['schedule']>;

/**
 * Groups of names that differ only in Unicode normalization, such as `ü` as one character or as `u` with a
 * combining accent.
 */
export function findLookAlikeNames(names: readonly string[]): string[][] {
  const namesByNormalForm = Map.groupBy(new Set(names), (name) => name.normalize('NFC'));
  return [...namesByNormalForm.values()].filter((group) => group.length > 1);
}

/**
 * The label that holds the UID of the BackupTarget that declares a cluster. Snapshots inherit it, which separates them from the
 * snapshots of an earlier resource of the same name.
 */
export const TARGET_UID = 'etcd-kloset.io/target-uid';

/** Whether two sets of labels, of clusters or of snapshots, come from different BackupTargets. */
export function haveDifferentBackupTargets(
  ...labelSets: readonly Readonly<Record<string, string>>[]
): boolean {
  return new Set(labelSets.flatMap((labels) => labels[TARGET_UID] ?? [])).size > 1;
}
