/* What a distribution must declare. No field is optional, so that the compiler asks a new distribution for each one. */
import type { HostError } from '../errors.ts';
import type { EtcdStart } from '../etcd-settings.ts';
import type { HostFiles } from '../host-files.ts';
import type { Handover, HandoverRequest, HandoverStep } from './handover.ts';
import type { PresetPaths } from './preset-paths.ts';

export interface Distribution<
  Detection extends MemberDetection | undefined = MemberDetection | undefined,
  Files extends Preset | undefined = Preset | undefined,
> {
  /** The name in messages. */
  readonly title: string;
  /** Undefined if the hosts have no shell. A recovery then starts from a file on the operator's machine. */
  readonly detection: Detection;
  /** The files of `--attach-preset`. */
  readonly preset: Files;
  readonly snapshotSigns: SnapshotSigns;
  /** Undefined if `recover` restores etcd in place. */
  readonly ownRestore: OwnRestore | undefined;
  /** The command that shows whether a recovered cluster works. */
  readonly finalCheck: Pick<HandoverStep, 'command' | 'on'> | undefined;
  readonly supportsSetup: boolean;
}

export type MemberDetection =
  | { readonly runsAs: 'unit' }
  /** A static pod in a namespace that no distribution claims belongs to kubeadm. */
  | { readonly runsAs: 'static-pod'; readonly namespace: string }
  | {
      readonly runsAs: 'embedded';
      /** The root folder of the distribution's own containerd, whose images may contain etcd's programs. */
      readonly containerdRoot: string;
      /** Adds the folders that it reads to `searchedPaths`, and the files that it cannot use to `problems`. */
      findEtcd(
        files: HostFiles,
        searchedPaths: string[],
        problems: HostError[],
      ): Promise<EtcdStart | undefined>;
      /** Returns `host.no-etcd` if the server certainly keeps its state elsewhere. */
      findDatastoreProblem(files: HostFiles): Promise<HostError | undefined>;
    };

export interface Preset {
  /**
   * @param malformedFileErrors receives the configuration files that are not valid YAML. The usual paths are assumed in their place.
   * @throws HostError when a configuration file cannot be read
   */
  listPaths(host: HostFiles, malformedFileErrors: HostError[]): Promise<PresetPaths>;
  /** The files and folders that a recovery may write. The attachment's name can reveal a custom data directory. */
  listLocations(attachmentName: string): readonly string[];
  /** What a new Kubernetes control plane cannot do without, and whether a snapshot's attachments have it. */
  readonly essentialFiles: Readonly<Record<string, (attachmentNames: readonly string[]) => boolean>>;
}

/** What identifies the distribution in a snapshot. */
interface SnapshotSigns {
  readonly attachment?: RegExp;
  readonly keyPrefix?: RegExp;
  /** Only a hint, which counts if the names of all members match. */
  readonly memberName?: RegExp;
}

/** The distribution restores etcd with its own commands, from a snapshot file that `recover` writes. */
export interface OwnRestore {
  buildProcedure(request: HandoverRequest): Promise<Handover>;
}

/** A distribution that `setup` and `recover` recognise, but cannot operate. */
export interface UnsupportedDistribution {
  /** Returns an error with advice if the host runs this distribution. */
  recognise(files: HostFiles): Promise<HostError | undefined>;
}
