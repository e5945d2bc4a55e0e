import { findOfferedPoint, isKlosetError } from '@etcd-kloset/errors';
import { listClusters, type KeyRing, type Store } from '@etcd-kloset/kloset';
import {
  type DrillOptions,
  drillSnapshot,
  type DrillTools,
  findDrillTools,
  type DrillResult,
} from '@etcd-kloset/drill';
import { drillLatest } from '@etcd-kloset/tasks';
import { type Action, type Invocation } from '../commands/command.ts';
import { type drillOptions } from '../commands/drill.ts';
import { toErrorDocument } from '../output/failure.ts';
import { formatCount, formatDuration } from '../output/format.ts';
import { formatFields } from '../output/table.ts';
import { resolveRestorePoint } from '../store/resolve-restore-point.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { findNamedSnapshot } from '@etcd-kloset/catalog';

type DrillInvocation = Invocation<typeof drillOptions>;

export const drill: Action<typeof drillOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const etcdTools = await findDrillTools(options, signal);
  return withStore(invocation, 'decrypt', async (store, ring) => {
    // Fails early if the key cannot decrypt.
    ring.dataPrivateKey(ring.epoch);
    const drillOutcomes: DrillOutcome[] = [];
    const clusterNames = await selectClusterNames(store, ring, invocation);
    if (options.revision !== undefined && clusterNames.length > 1)
      throw new UsageError(
        '--revision needs a single cluster, because each cluster has its own revisions.',
        'Give --cluster NAME with --revision, or use --time for all clusters.',
      );
    for (const name of clusterNames) {
      try {
        const outcome = await drillCluster({ store, ring }, name, etcdTools, invocation);
        // A thrown refusal ends with the command that names the offered restore point.
        if (clusterNames.length === 1 && findOfferedPoint(outcome.failure) !== undefined)
          throw outcome.failure!;
        drillOutcomes.push(outcome);
      } catch (error) {
        // An error for one cluster must not prevent the drills of the others.
        if (clusterNames.length === 1 || signal.aborted || !isKlosetError(error) || error.retryable)
          throw error;
        drillOutcomes.push({ cluster: name!, passed: false, failure: error });
      }
    }
    const haveAllDrillsPassed = drillOutcomes.every(({ passed }) => passed);
    report.answer({ ok: haveAllDrillsPassed, drills: drillOutcomes.map(toDrillDocument) }, () =>
      drillOutcomes.map(formatDrill).join('\n\n'),
    );
    return haveAllDrillsPassed ? 0 : 1;
  });
};

/** The result of one drill. If the drill could not start, only `failure` is set. */
type DrillOutcome = { readonly cluster: string } & Partial<DrillResult> &
  Pick<DrillResult, 'passed' | 'failure'>;

async function drillCluster(
  { store, ring }: { readonly store: Store; readonly ring: KeyRing },
  name: string | undefined,
  tools: DrillTools,
  invocation: DrillInvocation,
): Promise<DrillOutcome> {
  const { options, report, signal } = invocation;
  const [referenceArgument = 'latest'] = invocation.arguments;
  const drillOptions: DrillOptions = {
    tools,
    temporaryFolder: options.tempDir,
    probe:
      options.probe === undefined ? undefined : { command: options.probe, timeoutMs: options.probeTimeout },
    record: options.record,
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  };
  const isNewestWrite = referenceArgument === 'latest' && (options.revision ?? options.time) === undefined;
  const { reference, revision } = isNewestWrite
    ? { reference: referenceArgument, revision: undefined }
    : await resolveRestorePoint(
        { store, ring },
        referenceArgument,
        { ...options, cluster: name },
        invocation,
      );
  const { cluster, id } = await findNamedSnapshot(store, ring, reference, name);
  const clusterName = await findClusterName(store, ring, cluster.id);
  if (isNewestWrite) return { cluster: clusterName, ...(await drillLatest(cluster, drillOptions))! };
  report.note(`drill of ${id} of ${clusterName}`);
  return { cluster: clusterName, ...(await drillSnapshot(cluster, id, { ...drillOptions, revision })) };
}

/**
 * Returns the names of the clusters to drill. `undefined` stands for whichever cluster has the named
 * snapshot.
 */
async function selectClusterNames(
  store: Store,
  ring: KeyRing,
  { options, arguments: [reference] }: DrillInvocation,
): Promise<readonly (string | undefined)[]> {
  if (options.cluster !== undefined || reference !== undefined) return [options.cluster];
  const clusterNames = (await listClusters(store, ring)).map(({ name }) => name);
  return clusterNames.length === 0 ? [undefined] : clusterNames;
}

async function findClusterName(store: Store, ring: KeyRing, id: string): Promise<string> {
  return (await listClusters(store, ring)).find(({ cluster }) => cluster.id === id)?.name ?? id;
}

function toDrillDocument({ cluster, snapshot, passed, failure, ...result }: DrillOutcome) {
  return {
    cluster,
    snapshot: snapshot ?? null,
    passed,
    afterDataLoss: result.afterDataLoss ?? false,
    error: failure === undefined ? null : toErrorDocument(failure),
    probeOutput: failure?.context['output'] ?? null,
    confirmedBy: result.confirmedBy ?? null,
    proof: result.proof ?? null,
    revision: result.revision ?? null,
    verifiedUpTo: result.verifiedUpTo ?? null,
    keys: result.keys ?? null,
    recoveryMs: result.recoveryMs ?? null,
    stages: result.stages ?? {},
    etcd: result.etcd ?? null,
    warnings: result.warnings ?? [],
    report: result.report ?? null,
  };
}

function formatVerification({
  confirmedBy: verificationMethod,
  proof,
  proofReason,
  verifiedUpTo,
}: DrillOutcome): string {
  switch (verificationMethod) {
    case undefined:
      return '';
    case 'members':
      return proof === 'proven'
        ? ', verified against the members of the cluster'
        : `, as one member had them; the snapshot is unverified${proofReason === undefined ? '' : ` (${proofReason})`}`;
    case 'rows':
      return verifiedUpTo === undefined
        ? ', as they were stored; not verified against any member'
        : `, verified against etcd's hashes up to revision ${formatCount(verifiedUpTo)}`;
    case 'probe':
      return ', confirmed by the probe';
  }
}

function formatDrill(outcome: DrillOutcome): string {
  const {
    cluster,
    snapshot,
    passed,
    failure,
    revision,
    keys: keyCount,
    recoveryMs,
    stages: durationMsByStage = {},
  } = outcome;
  const snapshotSuffix = snapshot === undefined ? '' : ` with ${snapshot}`;
  const { message, advice } = failure === undefined ? {} : toErrorDocument(failure);
  const formatStageDuration = (name: keyof typeof durationMsByStage): string =>
    formatDuration(durationMsByStage[name] ?? 0);
  return [
    passed ? `passed: drill of ${cluster}${snapshotSuffix}` : `FAILED: drill of ${cluster}${snapshotSuffix}`,
    formatFields([
      ['reason', message && [message, advice ?? ''].join('\n').trim()],
      [
        'probe',
        failure?.context['output'] === '' ? 'no output' : (failure?.context['output'] as string | undefined),
      ],
      [
        'data',
        keyCount === undefined
          ? undefined
          : `${formatCount(keyCount)} keys at revision ${formatCount(revision!)}` +
            formatVerification(outcome),
      ],
      [
        'recovery',
        recoveryMs === undefined
          ? undefined
          : `${formatDuration(recoveryMs)}: snapshot file ${formatStageDuration('restore')}, data directory ${formatStageDuration('data-dir')}, etcd ${formatStageDuration('start')}`,
      ],
    ]),
  ].join('\n');
}
