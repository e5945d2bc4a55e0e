/* Decides whether the newest host files belong to the Kubernetes version of the data. */
import { formatTime } from '@etcd-kloset/errors';
import { hasHostFiles, isExtraBaseSnapshot, type SnapshotSummary } from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type Finding } from './problem.ts';

/** A control plane is upgraded host by host, so files that every backup renews may differ from the data for this long. */
const UPGRADE_MS = 6 * HOUR_MS;

export interface VersionDifference {
  readonly dataVersion: string;
  readonly filesVersion: string;
  /** The time of the first snapshot that shows a difference. */
  readonly since: string;
  /** When the files were attached. Undefined if the regular backups renew them. */
  readonly attachedAt: string | undefined;
}

export function findHostFilesVersion({
  attachments,
}: Pick<SnapshotSummary, 'attachments'>): string | undefined {
  return attachments.find(({ kubernetesVersion }) => kubernetesVersion !== undefined)?.kubernetesVersion;
}

/**
 * @param snapshots oldest first
 * @param isInstalledBySetup the hosts of an external etcd take snapshots without these files, between those of the control plane
 */
export function findVersionDifference(
  snapshots: readonly SnapshotSummary[],
  isInstalledBySetup: boolean,
): VersionDifference | undefined {
  let withFiles: SnapshotSummary | undefined;
  let dataVersion: string | undefined;
  let difference: Omit<VersionDifference, 'attachedAt'> | undefined;
  for (const snapshot of snapshots) {
    if (hasHostFiles(snapshot)) withFiles = snapshot;
    dataVersion = snapshot.kubernetes?.version ?? dataVersion;
    const filesVersion = withFiles && findHostFilesVersion(withFiles);
    difference =
      dataVersion === undefined || filesVersion === undefined || dataVersion === filesVersion
        ? undefined
        : { dataVersion, filesVersion, since: difference?.since ?? snapshot.time };
  }
  const lastRegular = snapshots.findLast((each) => !isExtraBaseSnapshot(each));
  const isRenewed = isInstalledBySetup || (lastRegular !== undefined && hasHostFiles(lastRegular));
  return difference && { ...difference, attachedAt: isRenewed ? undefined : withFiles!.time };
}

/** Only a later snapshot shows that a difference has outlasted an upgrade. */
export function findVersionProblem(
  { dataVersion, filesVersion, since, attachedAt }: VersionDifference,
  latestSnapshotTime: string,
): Finding | undefined {
  if (attachedAt === undefined && Date.parse(latestSnapshotTime) - Date.parse(since) < UPGRADE_MS)
    return undefined;
  return {
    code: 'host-files.missing',
    since,
    reason: 'another Kubernetes version',
    cause: `The data is from Kubernetes ${dataVersion}, but the host files${attachedAt === undefined ? '' : ` of ${formatTime(attachedAt)}`} are from ${filesVersion}. A recovery on blank hosts would install ${filesVersion}.`,
    remedy:
      attachedAt === undefined
        ? 'Finish the upgrade on every control-plane host. If it is finished, find out why the host files are no longer collected.'
        : 'Take a backup on a control-plane host with `--attach-preset kubeadm`.',
  };
}
