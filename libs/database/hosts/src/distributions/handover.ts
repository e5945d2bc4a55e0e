import { type HostMember } from '../host-member.ts';

/** What is known about the installation whose procedure is built. */
export interface HandoverRequest {
  readonly snapshot: {
    readonly id: string;
    /** When the snapshot was taken, in ISO 8601. */
    readonly time: string;
    readonly attachments: readonly { readonly name: string }[];
  };
  /** The member to restore. The API cannot inspect the host, and knows only the peer URLs. */
  readonly member: Pick<HostMember, 'peerUrls'> & Partial<HostMember>;
  /** Undefined if the host cannot be inspected. */
  readonly hostHasFile?: ((file: string) => Promise<boolean>) | undefined;
  /** The known addresses of the control-plane nodes. */
  readonly nodes?: readonly string[];
}

/** One step of a procedure. The command can be typed as it is, after the words in capitals are filled in. */
export interface HandoverStep {
  readonly title: string;
  /** `first` is the host that is restored, and `elsewhere` is the administrator's workstation. */
  readonly on: 'first' | 'others' | 'all' | 'elsewhere';
  readonly where: string;
  readonly command: string;
  readonly why: string;
}

/** The procedure with which a distribution restores its own etcd from a snapshot file. */
export interface Handover {
  /** The folder in which the snapshot must be placed. `file` is the name that it must have. */
  readonly folder: string;
  readonly file: string;
  /** Other files that the procedure requires. */
  readonly needs: readonly { readonly path: string; readonly what: string }[];
  /** Where the procedure expects an archive of the attached static pod resources. */
  readonly staticPodArchive?: string;
  /** Set if the procedure replaces the API server's EncryptionConfiguration with that of the backup. */
  readonly restoresEncryptionConfig?: boolean;
  /** What the reader must know if the procedure was built without inspecting the host. */
  readonly caveat?: string;
  readonly commands: readonly HandoverStep[];
  /** The steps for recovering from the data of one member instead of from a backup. */
  readonly withoutBackup: readonly HandoverStep[];
  /** The page of the distribution's documentation that describes the procedure. */
  readonly source: string;
}

/**
 * Returns the address at which other hosts reach this one. It skips loopback and names that are unsafe in a
 * shell.
 */
export function findReachableAddress({ peerUrls }: Pick<HostMember, 'peerUrls'>): string | undefined {
  return peerUrls
    .map((url) => (URL.canParse(url) ? new URL(url).hostname : ''))
    .find((host) => /^[\w.:[\]-]+$/.test(host) && !/^(localhost$|127\.|\[::1\]|-)/.test(host));
}
