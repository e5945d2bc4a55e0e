import { type HostKind } from './distributions/table.ts';

/**
 * The etcd member of a host, as its manifest, unit and configuration describe it. Paths are host paths,
 * without `root`. Recovery journals store this object, so its field names must not change.
 */
export interface HostMember {
  readonly kind: HostKind;
  /** The main source of these settings: a manifest, a unit or a configuration file. */
  readonly configuredIn: string;
  readonly name: string | undefined;
  /** `--initial-advertise-peer-urls` */
  readonly peerUrls: readonly string[];
  /** `--initial-cluster-token` */
  readonly token: string | undefined;
  /**
   * The member's URLs for a client on this host, from `--listen-client-urls` and `--advertise-client-urls`,
   * loopback first.
   */
  readonly clientUrls: readonly string[];
  /** A certificate with which a client on this host can connect. */
  readonly tls: HostTls | undefined;
  /**
   * The data directory on the host, with mounts resolved to their hostPath and links followed. Undefined if
   * it could not be detected.
   */
  readonly dataDir: string | undefined;
  readonly walDir: string | undefined;
  /** The owner of the data. Undefined if there is no data and etcd's user is unknown. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined;
  /** The etcd version, such as 3.5.16, from the image tag or the installed program. Undefined if unknown. */
  readonly version: string | undefined;
  /**
   * The manifests of the static pods that use etcd (API server, controller manager, scheduler), followed by
   * etcd's own if it is a static pod. Copies of etcd's manifest in the same folder are included, because the
   * kubelet reads them too.
   */
  readonly manifests: readonly string[];
  /** The kubelet's manifest folder. The files in `manifests` may have been moved out of it. */
  readonly manifestFolder?: string;
  /** The unit that runs etcd: `etcd.service`, `k3s.service`, `rke2-server.service`. */
  readonly unit: string | undefined;
  /** `--etcd-prefix` and `--encryption-provider-config` of the API server on this host, where there is one. */
  readonly apiServer:
    { readonly etcdPrefix: string | undefined; readonly encryptionConfig: string | undefined } | undefined;
  /** The API server's `--etcd-servers`, which may be on other hosts. */
  readonly etcdServers: readonly string[];
  /** The container image that runs etcd, if a manifest names one. */
  readonly image?: string | undefined;
  /** The member's peer flags, with host paths. */
  readonly peerFlags?: readonly string[];
  readonly server?: EmbeddingServer | undefined;
}

/** The server of a distribution that manages etcd itself, as K3s does. */
export interface EmbeddingServer {
  readonly configFile: string;
  /** The port on which other servers join, if one is configured. */
  readonly joinPort: number | undefined;
  /** How its unit starts it. Undefined if there is no unit, or if the unit runs a script. */
  readonly command:
    | {
        readonly program: string;
        readonly flags: readonly (readonly [name: string, value: string])[];
        readonly variables: readonly (readonly [name: string, value: string])[];
        /** The flags and variables that were left out because they contain secrets. */
        readonly secretNames: readonly string[];
      }
    | undefined;
}

export interface HostTls {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** Returns a list of one certificate, or an empty list if one of its three files is unknown. */
export function tlsFilesIfComplete(
  caFile: string | undefined,
  certFile: string | undefined,
  keyFile: string | undefined,
): HostTls[] {
  return caFile === undefined || certFile === undefined || keyFile === undefined
    ? []
    : [{ caFile, certFile, keyFile }];
}

/**
 * The result of detection. `missing` lists the settings that were not found. `recover` has an option for
 * each: `--name`, `--initial-advertise-peer-urls` and `--data-dir`.
 */
export interface FoundHost {
  readonly member: HostMember | undefined;
  /** The searched files and folders in order, for the message that no member was found. */
  readonly looked: readonly string[];
  readonly missing: readonly ('name' | 'peerUrls' | 'dataDir')[];
  readonly warnings: readonly string[];
}
