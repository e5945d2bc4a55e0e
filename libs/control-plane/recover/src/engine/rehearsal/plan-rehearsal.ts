/* Decides from the store alone what a rehearsal restores and starts. */
import path from 'node:path';
import { formatNameList, suggestCommand } from '@etcd-kloset/errors';
import { DISTRIBUTIONS } from '@etcd-kloset/hosts';
import { detectDistribution, isRestorable } from '@etcd-kloset/restore';
import { type RestorePlan } from '@etcd-kloset/restore-plan';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { AttachedFiles } from '../attached-files.ts';
import { type OpenedPoint, planRestoreForRecovery } from '../restore-point.ts';
import { type Session } from '../session.ts';
import { RecoverError } from '../../errors.ts';
import { describeMissingMounts, markMountedFiles } from '../../host/attached-pods.ts';
import { type ApiServerPlan, type RehearsalCheck } from '../../host/rehearsal/job.ts';
import { isApiServerManifest, planApiServer } from './plan-api-server.ts';

export interface RehearsalPlan {
  readonly point: RestorePlan;
  /** Undefined for an etcd without Kubernetes. */
  readonly apiServer?: ApiServerPlan;
  /** The id of the snapshot that has the API server's files. */
  readonly filesSnapshot?: string;
  /** What the sandbox cannot reveal, because it does not start the other static pods. */
  readonly fileChecks?: readonly RehearsalCheck[];
  readonly etcdImage?: string | undefined;
  readonly warnings: readonly string[];
}

/** @throws RecoverError `recover.cannot-rehearse`; what a recovery's plan throws */
export async function planRehearsal(session: Session, openedPoint: OpenedPoint): Promise<RehearsalPlan> {
  const { summary } = openedPoint.snapshot;
  const refusal = (reason: string, advice: string): RecoverError =>
    new RecoverError('recover.cannot-rehearse', `this recovery cannot be rehearsed, because ${reason}`, {
      advice: `${advice}To test the key and etcd's data, run: ${suggestDrill(session, summary.cluster)}`,
    });
  const { distribution: detected, isCertain } = detectDistribution(summary);
  const distribution = session.options.distribution ?? detected;
  if (distribution !== 'etcd' && DISTRIBUTIONS[distribution].ownRestore !== undefined)
    throw refusal(
      `${DISTRIBUTIONS[distribution].title} restores etcd with its own procedure`,
      isCertain || session.options.distribution !== undefined
        ? ''
        : 'If this is a kubeadm cluster, add --distribution kubeadm. ',
    );
  const point = await planRestoreForRecovery(session, openedPoint, {
    bumpRevision: session.options.bumpRevision,
  });
  if (!isKubernetesSnapshot(summary)) return { point, warnings: point.warnings };
  const hostFiles = await new AttachedFiles(session, openedPoint.snapshot).readHostFiles(
    'newest',
    ({ attachments }) => attachments.some(isApiServerManifest),
  );
  if (hostFiles === undefined)
    throw refusal(
      "no snapshot has the API server's manifest",
      "A recovery onto new hosts needs the control plane's files too, and `etcd-kloset setup` backs them up. ",
    );
  const apiServer = planApiServer(hostFiles.files);
  const manualFiles = markMountedFiles(hostFiles.files)
    .filter((file) => file.wholePath === true && !isRestorable(file))
    .map(({ name }) => `/${name}`);
  const { version } = summary.etcd;
  return {
    point,
    apiServer,
    filesSnapshot: hostFiles.summary.id,
    fileChecks: describeMissingMounts(hostFiles.files).map((detail) => ({
      name: 'files',
      status: 'warning',
      detail,
      remedy: 'Take a new backup on a control-plane host. It names what it leaves out.',
    })),
    // An external etcd has no manifest here, but Kubernetes' registries have an image of most versions.
    etcdImage:
      hostFiles.member?.image ?? (version && `${path.posix.dirname(apiServer.image)}/etcd:${version}-0`),
    warnings: [
      ...point.warnings,
      // Without SSH, the lookup has printed this warning.
      ...(hostFiles.laterCopyWarning === undefined || session.isLocal ? [] : [hostFiles.laterCopyWarning]),
      ...(manualFiles.length === 0
        ? []
        : [`in a real recovery, you must restore ${formatNameList(manualFiles)} by hand`]),
    ],
  };
}

/** `drill` needs the store. With an API key, restoring a file tests the same. */
export function suggestDrill({ storeOptions }: Session, cluster: string): string {
  if (storeOptions.api !== undefined)
    return suggestCommand('restore', ['latest'], { ...storeOptions, cluster, output: 'snapshot.db' });
  return suggestCommand('drill', [], { ...storeOptions, cluster });
}
