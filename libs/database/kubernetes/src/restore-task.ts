/* The controller passes a task as JSON to `etcd-kloset restore-job`. Tasks name files, and contain no secret. */

export type RestoreTask = (FillVolumeTask | VerifyClusterTask | ReplacePrefixTask) & {
  /** The file to which the Job writes a one-sentence result if the task succeeds. */
  readonly resultFile?: string;
};

/** Where a Job downloads its restore point. */
export interface TicketSource {
  readonly apiUrl: string;
  /** CAs that verify the API, in addition to those of the image. */
  readonly caFile?: string | undefined;
  /** The controller renews the ticket in this file while the Job runs. */
  readonly ticketFile: string;
  /** A folder with space for the snapshot file. */
  readonly scratchFolder: string;
}

export interface EtcdAccess {
  readonly endpoints: readonly string[];
  readonly tls?: {
    readonly caFile?: string;
    readonly certFile?: string;
    readonly keyFile?: string;
    readonly serverName?: string;
  };
  readonly auth?: { readonly user: string; readonly passwordFile: string };
}

/** The identity of the restored cluster, in the formats of etcd's flags. */
interface NewCluster {
  readonly initialCluster: string;
  readonly initialClusterToken: string;
}

/** Creates one member's data directory on a new volume. */
export interface FillVolumeTask extends NewCluster {
  readonly task: 'fill-volume';
  readonly source: TicketSource;
  /** The live cluster, and the credentials that will verify the restored one. */
  readonly etcd: EtcdAccess;
  /** Which users the database must have. Only `none` may turn authentication off. Default: `snapshot`. */
  readonly users?: 'current' | 'snapshot' | 'none';
  readonly name: string;
  readonly dataDir: string;
  readonly bumpRevision: number;
  /** Set if etcd's user id is unknown. The files are then accessible to the pod's `fsGroup`. */
  readonly shareFiles: boolean;
}

/** Waits until exactly the planned members form the new cluster and have equal hashes. */
export interface VerifyClusterTask extends NewCluster {
  readonly task: 'verify-cluster';
  readonly etcd: EtcdAccess;
  readonly timeoutSeconds: number;
}

/** Makes the keys with a prefix equal to those of the restore point. */
export interface ReplacePrefixTask {
  readonly task: 'replace-prefix';
  readonly source: TicketSource;
  readonly etcd: EtcdAccess;
  readonly prefix: string;
  /**
   * `check` writes nothing. `undo` also accepts a restore point that has no key with the prefix, and then deletes all
   * keys with the prefix.
   */
  readonly mode: 'check' | 'write' | 'undo';
}
