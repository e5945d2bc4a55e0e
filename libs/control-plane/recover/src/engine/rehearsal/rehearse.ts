/* `recover --rehearse`: restores a backup in a sandbox on a spare host, checks it, and removes it. */
import path from 'node:path';
import { isDrillFailure } from '@etcd-kloset/drill';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { formatRestorePoint, openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { describeEndedLeases } from '@etcd-kloset/restore';
import { type Host, withInspectedHosts } from '../hosts.ts';
import { confirmPlan, formatNumberedList } from '../phases.ts';
import { predictHashAndAlarms, writeSnapshotFileToHosts } from '../restore-on-hosts.ts';
import { openRestorePoint } from '../restore-point.ts';
import { type OwnerStore, type Session } from '../session.ts';
import { RecoverError } from '../../errors.ts';
import { estimateRestoredDatabaseBytes } from '../../host/preconditions.ts';
import { isHostFault } from '../../host/rehearsal/programs.ts';
import { planRehearsal, type RehearsalPlan } from './plan-rehearsal.ts';
import { providePrograms, requireSpare } from './prepare-spare.ts';
import { type RehearsalResult, reportResult } from './report-result.ts';

const START_MS = 300_000;

/** As in a drill, only a fault of the backup is a result. A fault of the spare host is an error, and is not recorded. */
export async function rehearseRecovery(sessionWithCache: Session): Promise<0 | 1> {
  const session = withoutCache(sessionWithCache);
  const { options, signal } = session;
  const point = await openRestorePoint(session, options);
  let result: RehearsalResult;
  try {
    const plan = await planRehearsal(session, point);
    // `--distribution` describes the backup, and must not narrow the search for a member on the spare.
    const hostSession = { ...session, options: { ...options, distribution: undefined } };
    result = await withInspectedHosts(hostSession, ({ hosts }) =>
      rehearseAndRemove(session, hosts[0]!, plan),
    );
  } catch (error) {
    if (signal.aborted || options.dryRun === true || !isDrillFailure(error) || isHostFault(error.message))
      throw error;
    result = { checks: [{ name: 'restore', status: 'failed', detail: error.message, remedy: error.advice }] };
  }
  return reportResult(session, point.snapshot, result);
}

/** A cached object would hide that the store's copy is damaged. */
function withoutCache(session: Session): Session {
  const owner = session.requireStore();
  const store = { ...owner.store, cache: undefined };
  const openedStore: OwnerStore = {
    store,
    ring: owner.ring,
    openSnapshot: (...args) => openNamedSnapshot(store, owner.ring, ...args),
  };
  return { ...session, openedStore, requireStore: () => openedStore };
}

async function rehearseAndRemove(
  session: Session,
  host: Host,
  plan: RehearsalPlan,
): Promise<RehearsalResult> {
  const { report, signal } = session;
  await requireSpare(host);
  const result = await rehearse(session, host, plan).catch(async (error: unknown) => {
    await host.operations.endRehearsal().catch((cause: unknown) => {
      if (!signal.aborted)
        report.warn(`the removal of the rehearsal is not confirmed: ${describeError(cause)}`);
    });
    throw error;
  });
  await host.operations.endRehearsal();
  report.note(`removed the rehearsal from ${host.name}`);
  return result;
}

async function rehearse(session: Session, host: Host, plan: RehearsalPlan): Promise<RehearsalResult> {
  const { operations } = host;
  const { snapshot, bumpRevision, baseState } = plan.point;
  const folder = await operations.beginRehearsal(estimateRestoredDatabaseBytes(snapshot.summary));
  await confirmPlan(session, formatPlan(session, host, plan));
  const startedAt = performance.now();
  const tools = await providePrograms(session, host, plan, folder).catch((error: unknown) => {
    // An etcdutl that does not even print its version says nothing about the backup.
    if (!isKlosetError(error) || error.code !== 'restore.etcdutl-failed') throw error;
    throw new RecoverError('recover.no-tool', error.message, {
      advice: `Give ${host.name} a working etcdutl.`,
    });
  });
  const snapshotFile = path.posix.join(folder, 'snapshot.db');
  await writeSnapshotFileToHosts(session, snapshot, [{ host: operations, file: snapshotFile }]);
  const checks = await operations.runRehearsal({
    ...(await predictHashAndAlarms(session, snapshot, bumpRevision)),
    folder,
    snapshotFile,
    tools,
    bumpRevision,
    hasAuthentication: baseState.authEnabled,
    timeoutMs: session.options.checkTimeout ?? START_MS,
    apiServer: plan.apiServer,
  });
  const mismatch = {
    name: 'restore',
    status: 'failed',
    detail: "the backup failed its verification against the cluster's members",
  } as const;
  return {
    checks: [
      ...(plan.point.verification.status === 'mismatch' ? [mismatch] : []),
      ...checks,
      ...(plan.fileChecks ?? []),
    ],
    durationMs: Math.round(performance.now() - startedAt),
  };
}

function formatPlan(
  { storeOptions }: Session,
  { name }: Host,
  { point, apiServer, filesSnapshot, warnings }: RehearsalPlan,
): string {
  return [
    `Restore point: ${formatRestorePoint(point)}`,
    ...describeEndedLeases(point.leases),
    ...warnings.map((warning) => `Warning: ${warning}`),
    formatNumberedList(`What will be rehearsed on ${name}, in a sandbox without a network:`, [
      'restore the data into a temporary folder',
      'start etcd, and compare it with the backup',
      ...(apiServer === undefined
        ? []
        : ['decrypt every Secret', `start ${apiServer.image} with the files of snapshot ${filesSnapshot!}`]),
      `remove the sandbox and the folder${storeOptions.api === undefined ? ', and record the result in the store' : ''}`,
    ]),
  ].join('\n');
}
