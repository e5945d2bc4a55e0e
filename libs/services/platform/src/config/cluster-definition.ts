import { type RetentionRules } from '@etcd-kloset/kloset';
import { type StoredSecrets } from './credentials-schema.ts';

/** Which members verify a snapshot: all voters, the member that was read, or none. */
export const PROOF_SCOPES = ['all', 'source', 'none'] as const;
type ProofScope = (typeof PROOF_SCOPES)[number];

/** The validation message for `fullEvery` without `proof: all`. */
export const NEEDS_PROOF = 'needs proof: all. An incremental snapshot must be verified by all members.';

/**
 * How a cluster is reached and when it is backed up. The definition holds no secrets. They are kept in files, or stored
 * encrypted beside the definition.
 */
export interface ClusterDefinition {
  readonly name: string;
  /** The store that the cluster's backups go to. */
  readonly store: string;
  /** Empty for a cluster that backs itself up. */
  readonly endpoints: readonly string[];
  /** If true, services connect only to `endpoints`, and not to the URLs that members advertise. */
  readonly onlyEndpoints: boolean;
  /** Patterns of the only addresses that services connect to, advertised URLs included. Undefined: any address. */
  readonly allowedEndpoints?: readonly string[] | undefined;
  readonly tls: ClusterTls | undefined;
  readonly auth: ClusterAuth | undefined;
  readonly schedule: ClusterSchedule | undefined;
  /** The recovery point objective (RPO): the maximum age of the newest verified snapshot. */
  readonly objectiveSeconds: number | undefined;
  /** The interval at which continuous backup stores changes. Undefined disables continuous backup. */
  readonly followSeconds?: number | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly proof: ProofScope;
  /** If true, a backup that is stored but not verified counts as failed. */
  readonly requireProof: boolean;
  /**
   * The interval between full snapshots, with incremental ones in between. If undefined, every snapshot is
   * full.
   */
  readonly fullEverySeconds: number | undefined;
  /**
   * Files and folders to attach to each snapshot. A registered cluster can name only files in
   * `secrets.folder`.
   */
  readonly attach: readonly string[] | undefined;
  /** The output of a `HostFileCollector`, to attach to each snapshot. Only the configuration file can set it. */
  readonly hostFiles?: string | undefined;
  /** Which credentials and attachments are stored, encrypted, beside the definition. */
  readonly storedSecrets?: StoredSecrets | undefined;
  /** A tag that an API client chooses, so that it can later tell which version of the credentials is stored. */
  readonly credentialsTag?: string | undefined;
  /** Overrides the store's retention policy. Only the configuration file can set it. */
  readonly retention?: RetentionRules | undefined;
  /** `store`: registered through the API. `discovered`: the cluster has backups in a store, but no definition. */
  readonly origin: 'configuration' | 'store' | 'discovered';
}

/** Whether `setup` or another program takes the cluster's backups. The services never connect to such a cluster. */
export function backsItselfUp({ endpoints }: Pick<ClusterDefinition, 'endpoints'>): boolean {
  return endpoints.length === 0;
}

const CONNECTION_SETTINGS = [
  'tls',
  'auth',
  'credentials',
  'schedule',
  'follow',
  'followSeconds',
  'fullEvery',
  'fullEverySeconds',
  'attach',
  'attachments',
  'hostFiles',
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
export interface ClusterTls {
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** The name in the members' certificates, when it is not their host. */
  readonly serverName: string | undefined;
  readonly insecureSkipVerify: boolean;
}

/** If neither `passwordFile` nor `passwordEnv` is set, the password comes from the cluster's stored credentials. */
interface ClusterAuth {
  readonly user: string;
  /** The file whose first line is the password. */
  readonly passwordFile: string | undefined;
  /** The environment variable that holds the password. Only the configuration file can set it. */
  readonly passwordEnv: string | undefined;
}

export interface ClusterSchedule {
  /** A cron expression with five fields. */
  readonly cron: string;
  /** An IANA time zone, such as `Europe/Berlin`. */
  readonly timeZone: string;
  /** The maximum delay of each run. The actual delay is constant per cluster. */
  readonly jitterSeconds: number;
  readonly paused: boolean;
}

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
