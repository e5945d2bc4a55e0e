import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import {
  compareMinors,
  findProgram,
  findReleasePrograms,
  findRestoreTool,
  parseMinorVersion,
  formatMinorVersion,
  type RestoreTool,
  runTool,
} from '@etcd-kloset/restore';

/** The etcd programs that a drill runs. */
export interface DrillTools {
  readonly restore: RestoreTool;
  readonly etcd: {
    readonly path: string;
    /** The etcd version, such as 3.5.16. */
    readonly version: string;
  };
  /** Whether the user named neither program, so that a drill may prefer those of the snapshot's release. */
  readonly areDefaults?: boolean;
}

/**
 * Finds etcd and its restore tool, and checks that they have the same minor version. A database restored by
 * an older tool can still list the members of the real cluster, and a newer etcd would contact them.
 *
 * @param givenPaths paths or names; a program that is not given is searched for on PATH
 * @throws SnapshotOperationError `drill.no-etcd`, `drill.unfit-etcd`, `restore.no-etcdutl`, `restore.etcdutl-failed`
 */
export async function findDrillTools(
  givenPaths: { readonly etcd?: string | undefined; readonly etcdutl?: string | undefined } = {},
  signal?: AbortSignal,
): Promise<DrillTools> {
  const etcdBinary = await findEtcdBinary(givenPaths.etcd, signal);
  const restoreTool = await findRestoreTool(givenPaths.etcdutl, signal);
  const areDefaults = givenPaths.etcd === undefined && givenPaths.etcdutl === undefined;
  if (compareMinors(parseMinorVersion(etcdBinary.version)!, parseMinorVersion(restoreTool.version)!) === 0)
    return { restore: restoreTool, etcd: etcdBinary, areDefaults };
  throw new SnapshotOperationError(
    'drill.unfit-etcd',
    `etcd ${etcdBinary.version} (${etcdBinary.path}) and ${restoreTool.program} ${restoreTool.version} (${restoreTool.path}) are from different releases`,
    { advice: 'Specify programs from the same release with --etcd and --etcdutl.' },
  );
}

/** Replaces the default programs with those of the snapshot's release, such as `etcd-3.7`, if both are on PATH. */
export async function selectToolsForSnapshot(
  { etcd }: Pick<SnapshotSummary, 'etcd'>,
  tools: DrillTools,
  signal: AbortSignal | undefined,
): Promise<DrillTools> {
  if (tools.areDefaults !== true) return tools;
  const programs = await findReleasePrograms(etcd.version ?? etcd.storageVersion);
  return programs.etcd === undefined || programs.etcdutl === undefined
    ? tools
    : findDrillTools(programs, signal);
}

/** @throws SnapshotOperationError `drill.unfit-etcd` if the snapshot is from a newer release than the drill's etcd */
export function requireCompatibleEtcd(
  { etcd: { version, storageVersion } }: Pick<SnapshotSummary, 'etcd'>,
  { etcd: etcdBinary }: DrillTools,
): void {
  const snapshotEtcdVersion = parseMinorVersion(version) ?? parseMinorVersion(storageVersion);
  const drillEtcdVersion = parseMinorVersion(etcdBinary.version)!;
  if (snapshotEtcdVersion === undefined || compareMinors(snapshotEtcdVersion, drillEtcdVersion) <= 0) return;
  throw new SnapshotOperationError(
    'drill.unfit-etcd',
    `the snapshot is from etcd ${formatMinorVersion(snapshotEtcdVersion)}, but etcd ${etcdBinary.version} (${etcdBinary.path}) is older`,
    {
      advice: `Specify etcd and etcdutl ${formatMinorVersion(snapshotEtcdVersion)} with --etcd and --etcdutl.`,
    },
  );
}

async function findEtcdBinary(
  givenPath: string | undefined,
  signal: AbortSignal | undefined,
): Promise<DrillTools['etcd']> {
  const path = await findProgram(givenPath ?? 'etcd');
  if (path === undefined) {
    throw noEtcdError(
      givenPath === undefined ? 'there is no etcd on PATH' : `there is no program ${givenPath}`,
    );
  }
  let versionOutput: string;
  try {
    versionOutput = (await runTool(path, ['--version'], signal)).stdout;
  } catch (error) {
    if (!(error instanceof SnapshotOperationError)) throw error;
    throw noEtcdError(`${path} does not identify itself as etcd`, error);
  }
  const version = /^etcd Version: (\S+)$/m.exec(versionOutput)?.[1];
  if (version !== undefined && parseMinorVersion(version) !== undefined) return { path, version };
  throw noEtcdError(`${path} does not identify itself as etcd`);
}

function noEtcdError(message: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('drill.no-etcd', message, {
    advice:
      'Install the etcd release that your cluster runs, or specify its path with --etcd. A drill starts it on the restored data.',
    cause,
  });
}
