import path from 'node:path';
import { type Observer, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { withOpenFolder, removeTree } from '../symlink-safe-folders.ts';
import { type RestoredTo, restoreToFile } from '../restore-to-file.ts';
import { bumpRevisionInDatabase, requireValidChecksum } from './rewrite-database.ts';
import {
  moveStagedIntoTarget,
  removeLeftoverFolders,
  createStagingFolder,
  createSnapshotTempFolder,
} from './target-folder.ts';
import { formatInitialCluster } from './initial-cluster.ts';
import { type FileRestorePlan, type RestoreChoices } from './plan-data-dir.ts';
import { runTool } from './find-and-run-etcdutl.ts';

interface RestoredDataDir {
  readonly dataDir: string;
  readonly walDir: string | undefined;
  /** Describes the temporary snapshot file that was passed to etcdutl and has been removed. */
  readonly snapshotFile: Pick<RestoredTo, 'size' | 'sha256' | 'statusHash' | 'leasesMade'>;
}

/**
 * Restores a snapshot to a temporary file, verifies it, and has etcdutl create a data directory from it.
 *
 * The data directory is built in a private folder and renamed when it is complete, so a killed restore leaves
 * nothing that etcd would start from.
 *
 * @throws SnapshotOperationError, KlosetStoreError; the signal's reason. Nothing is left behind in these cases.
 */
export async function restoreToDataDir(
  snapshot: OpenedSnapshot,
  plan: FileRestorePlan,
  observer: Observer & { readonly signal?: AbortSignal | undefined } = {},
): Promise<RestoredDataDir> {
  const { dataDir, walDir } = plan;
  await removeLeftoverFolders([dataDir, walDir], observer);
  const snapshotTempFolder = await createSnapshotTempFolder(dataDir, snapshot.summary.stream.bytes);
  try {
    const restoredFile = await restoreToFile(snapshot, path.join(snapshotTempFolder, 'snapshot.db'), {
      ...observer,
      isTemporary: true,
    });
    await restoreFileToDataDir({ file: restoredFile.file, hasChecksum: true }, plan, observer);
    const { size, sha256, statusHash, leasesMade: recreatedLeaseCount } = restoredFile;
    return {
      dataDir: dataDir.path,
      walDir: walDir?.path,
      snapshotFile: { size, sha256, statusHash, leasesMade: recreatedLeaseCount },
    };
  } finally {
    await removeTree(snapshotTempFolder);
  }
}

/** A snapshot file ends with a SHA-256. A database that was copied from a member's data directory does not. */
export interface DatabaseFile {
  readonly file: string;
  readonly hasChecksum: boolean;
}

/**
 * Runs `etcdutl` on a temporary file, which is changed if that program cannot bump the revision itself. As with
 * {@link restoreToDataDir}, the data directory appears complete or not at all.
 */
export async function restoreFileToDataDir(
  { file, hasChecksum }: DatabaseFile,
  plan: FileRestorePlan,
  observer: Observer & { readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const { dataDir, walDir, tool } = plan;
  if (plan.bumpRevision > 0 && !tool.canBumpRevision) {
    if (hasChecksum) await requireValidChecksum(file);
    await bumpRevisionInDatabase(file, plan.bumpRevision);
    return restoreFileToDataDir({ file, hasChecksum: false }, { ...plan, bumpRevision: 0 }, observer);
  }
  const temporaryFolders: string[] = [];
  const trackForCleanup = async (folder: Promise<string>): Promise<string> => {
    temporaryFolders.push(await folder);
    return temporaryFolders.at(-1)!;
  };
  try {
    observer.note?.(`${tool.program} ${tool.version} is creating the data directory`);
    const separateWalDir = walDir?.within === undefined ? walDir : undefined;
    const dataStagingParent = await trackForCleanup(createStagingFolder(dataDir));
    const walStagingParent =
      separateWalDir === undefined
        ? dataStagingParent
        : await trackForCleanup(createStagingFolder(separateWalDir));
    await withOpenFolder(dataStagingParent, (openDataStagingParent) =>
      withOpenFolder(walStagingParent, async (openWalStagingParent) => {
        const stagedDataDir = path.join(openDataStagingParent, 'data');
        const nestedWalDir = walDir?.within && path.join(stagedDataDir, walDir.within);
        const stagedWalDir =
          separateWalDir === undefined ? nestedWalDir : path.join(openWalStagingParent, 'wal');
        const args = [
          ...buildEtcdutlRestoreArguments(plan, file, stagedDataDir, stagedWalDir),
          ...(hasChecksum ? [] : ['--skip-hash-check']),
        ];
        await runTool(tool.path, args, observer.signal);
        // Move the write-ahead log into place first, because an etcd that finds a database without one would start a new log.
        const undoWalMove =
          separateWalDir === undefined || stagedWalDir === undefined
            ? undefined
            : await moveStagedIntoTarget(separateWalDir, stagedWalDir);
        try {
          await moveStagedIntoTarget(dataDir, stagedDataDir, separateWalDir?.path);
        } catch (error) {
          await undoWalMove?.();
          throw error;
        }
      }),
    );
  } finally {
    for (const folder of temporaryFolders) await removeTree(folder);
  }
}

/** Builds the arguments of `etcdutl snapshot restore`, to run it or to print it. */
export function buildEtcdutlRestoreArguments(
  choices: RestoreChoices,
  snapshotFile: string,
  dataDir: string,
  walDir?: string,
): string[] {
  const buildOptionalFlag = (name: string, value: string | undefined): string[] =>
    value === undefined ? [] : [`--${name}=${value}`];
  return [
    'snapshot',
    'restore',
    snapshotFile,
    `--data-dir=${dataDir}`,
    ...buildOptionalFlag('wal-dir', walDir),
    `--name=${choices.name}`,
    `--initial-cluster=${formatInitialCluster(choices.initialCluster)}`,
    ...buildOptionalFlag('initial-cluster-token', choices.initialClusterToken),
    `--initial-advertise-peer-urls=${choices.peerUrls.join(',')}`,
    ...(choices.bumpRevision > 0 ? [`--bump-revision=${choices.bumpRevision}`, '--mark-compacted'] : []),
  ];
}
