import {
  type CommandAccess,
  type ClusterState,
  completeCommands,
  formatAdvice,
  formatRecoveryInstructions,
  isOngoingCriticalProblem,
  listProblemsOfUnavailableStore,
  type Problem,
  type ProblemAction,
  readStoreStatus,
  type StatusOptions,
  type StoreStatus,
  toHealthDocument,
} from '@etcd-kloset/health';
import { DRILL_REMINDER_MS, findConfigFolder, isHostOfSetup, readHostVariables } from '@etcd-kloset/hosts';
import { isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { buildUnknownClusterAdvice } from '@etcd-kloset/kloset';
import { redactUrl } from '@etcd-kloset/storage';
import { type Action } from '../commands/command.ts';
import { type statusOptions } from '../commands/status.ts';
import { type Environment } from '../options/resolve-options.ts';
import { exitCodeForError } from '../output/failure.ts';
import { formatCount, formatDuration, formatTime } from '../output/format.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { formatTable } from '../output/table.ts';
import { toStatusPolicy } from '../store/status-policy.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { formatClustersForTerminal, formatProblemsForTerminal } from './status-terminal.ts';
import { formatPrometheusMetrics, writeTextfile } from './status-textfile.ts';
import { warnOfUnreadableSnapshots } from './report-unreadable.ts';
import { toPolicyOverrides } from '../store/policy-overrides.ts';
import { isApiAddress } from '../options/store-or-api.ts';

/** The keys that the command line names. A printed command needs them too. */
interface KeyFiles {
  readonly apiKeyFile: string | undefined;
  readonly keyFile: readonly string[] | undefined;
}

/** An unavailable store is a result of this command, so it does not wait for the store as long as a backup does. */
const RETRY_TIMEOUT_MS = 20_000;

export const printStoreStatus: Action<typeof statusOptions> = async (invocation) => {
  const { options, report } = invocation;
  const { cluster, maxAge, warnAge, requireDrill: maxDrillAgeMs, maxLag, textfile } = options;
  if (maxAge !== undefined && warnAge !== undefined && warnAge >= maxAge) {
    throw new UsageError(
      '--warn-age must be less than --max-age.',
      'Lower --warn-age, for example to three quarters of --max-age.',
    );
  }
  const now = new Date();
  const keyFiles: KeyFiles = {
    apiKeyFile: invocation.sourceOf('apiKeyFile') === 'command line' ? options.apiKeyFile : undefined,
    keyFile: invocation.sourceOf('keyFile') === 'command line' ? options.keyFile : undefined,
  };
  const isForTerminal = (report.isTerminal || options.compact === true) && !report.json;
  // Nothing tells a person behind ssh from a script that parses the wide table, so the layout needs an option.
  if (
    !isForTerminal &&
    !report.json &&
    'SUDO_USER' in invocation.environment &&
    isHostOfSetup(invocation.environment)
  )
    report.note('--compact prints a narrower table');
  const defaults = isHostOfSetup(invocation.environment) ? { warnDrillAgeMs: DRILL_REMINDER_MS } : undefined;
  const healthPolicy: StatusOptions = {
    ...toStatusPolicy(cluster, { ...toPolicyOverrides(invocation), defaults }, now),
    testsWritesAs: (await backsUpToStore(invocation.environment, options.store)) ? 'backup-host' : 'observer',
  };
  const writeMetrics = async (storeStatus: StoreStatus, url: string): Promise<void> => {
    if (textfile === undefined) return;
    if (!textfile.endsWith('.prom'))
      report.warn(`node_exporter reads only files that end with .prom, not ${textfile}`);
    await writeTextfile(textfile, formatPrometheusMetrics(storeStatus, url));
  };
  const printStatusAndCheckHealthy = ({ clusters, problemList }: StoreStatus): boolean => {
    const isHealthy = !problemList.problems.some(isOngoingCriticalProblem);
    const toSeconds = (ms: number | undefined): number | null => (ms === undefined ? null : ms / 1000);
    report.answer(
      {
        ok: isHealthy,
        maxAgeSeconds: toSeconds(maxAge),
        maxDrillAgeSeconds: toSeconds(maxDrillAgeMs),
        maxBehindSeconds: toSeconds(maxLag),
        problems: problemList.problems.map((problem) => toProblemDocument(problem, keyFiles)),
        clusters: clusters.map((state) => toClusterDocument(state, now, keyFiles)),
      },
      () =>
        clusters.length === 0
          ? ''
          : (isForTerminal ? formatClustersForTerminal : formatClusters)(clusters, now),
    );
    return isHealthy;
  };
  const { retryTimeout = RETRY_TIMEOUT_MS } = options;
  const storeInvocation = { ...invocation, options: { ...options, retryTimeout } };
  const {
    clusters,
    problemList,
    url,
    suggestion: unknownClusterAdvice,
  } = await withStore(storeInvocation, 'read', async (store, ring) => {
    const storeStatus = await readStoreStatus(store, ring, healthPolicy);
    const isUnknownCluster =
      cluster !== undefined && storeStatus.clusters.every(({ newest }) => newest === undefined);
    return {
      ...storeStatus,
      url: store.storage.url,
      suggestion: isUnknownCluster ? await buildUnknownClusterAdvice(store, ring, cluster) : undefined,
    };
  }).catch(async (error: unknown) => {
    // Write the metrics after a failure too. Otherwise the metrics of the last successful run would hide the failure.
    if (isKlosetError(error) && !(error instanceof UsageError) && !invocation.signal.aborted) {
      const url = redactUrl(options.store);
      const storeStatus = {
        clusters: [],
        problemList: listProblemsOfUnavailableStore(url, error, healthPolicy),
      };
      await writeMetrics(storeStatus, url);
      if (exitCodeForError(error) === 1) printStatusAndCheckHealthy(storeStatus);
    }
    throw error;
  });
  await writeMetrics({ clusters, problemList }, url);
  warnOfUnreadableSnapshots(
    clusters.flatMap(({ unreadable }) => unreadable),
    report,
  );
  if (isForTerminal) {
    const isHealthy = printStatusAndCheckHealthy({ clusters, problemList });
    const advise = (problem: Problem): string =>
      unknownClusterAdvice ?? formatRemedyForTerminal(problem, keyFiles);
    if (problemList.problems.length > 0)
      report.explain(`\n${formatProblemsForTerminal(problemList.problems, advise)}`);
    return isHealthy ? 0 : 1;
  }
  for (const problem of problemList.problems) {
    // Skip a warning that another problem caused. Its remedy, such as accepting the snapshot of an empty etcd, would
    // distract from fixing the root cause.
    if (problem.causedBy !== undefined && !isOngoingCriticalProblem(problem)) continue;
    const clusterNameLabel = problem.clusters.length === 1 ? `${problem.clusters[0]!}: ` : '';
    report.warn(
      `${clusterNameLabel}${problem.cause} ${unknownClusterAdvice ?? formatRemedy(problem, keyFiles)}`,
    );
  }
  return printStatusAndCheckHealthy({ clusters, problemList }) ? 0 : 1;
};

/** Whether `setup` has installed backups to this store here. A user who cannot read the configuration has other credentials. */
async function backsUpToStore(environment: Environment, store: string): Promise<boolean> {
  if (!isHostOfSetup(environment)) return false;
  return readHostVariables({ ETCD_KLOSET_HOST_CONFIG: findConfigFolder(environment) }).then(
    (variables) => variables['ETCD_KLOSET_STORE'] === store,
    () => false,
  );
}

/** Says how the problem's action is carried out on the command line. */
function formatActionHint(
  { action, acknowledgement, store, clusters: [cluster] }: Problem,
  { keyFile }: KeyFiles,
): string | undefined {
  // The advice of a fleet already says who confirms.
  if (isApiAddress(store)) return undefined;
  const confirm = suggestCommand('confirm', acknowledgement === undefined ? [] : [acknowledgement], {
    store,
    cluster,
    keyFile,
  });
  const hints: Partial<Record<ProblemAction, string>> = {
    'confirm-new-cluster': `Only if it is a new cluster, run \`${confirm}\`.`,
    acknowledge: `If it was intended, run \`${confirm}\`.`,
    'renew-key':
      'Create the keys with `etcd-kloset keys writer`. For the hosts of `setup`, run `etcd-kloset setup --ssh HOSTS` instead, with the owner key or a new writer key.',
    'accept-retention': `If it was intended, run \`${confirm}\`.`,
    drill: 'The command is `etcd-kloset drill`.',
  };
  return action && hints[action];
}

function getCommandAccess({ store }: Problem, { apiKeyFile }: KeyFiles): CommandAccess {
  return isApiAddress(store) ? { store: undefined, isFleet: true, api: store, apiKeyFile } : { store };
}

function formatRemedy(problem: Problem, keyFiles: KeyFiles): string {
  const access = getCommandAccess(problem, keyFiles);
  const advice = formatAdvice(problem, access);
  // The remedy of an overdue drill already names the commands.
  const hint = problem.code === 'drill.overdue' ? undefined : formatActionHint(problem, keyFiles);
  return [
    advice.remedy,
    advice.instructions ?? (hint && completeCommands(hint, problem, access)),
    formatRecoveryInstructions(advice),
  ]
    .filter((sentence) => sentence !== undefined)
    .join(advice.instructions === undefined ? ' ' : '\n');
}

/** The restore comes before the hint, which is for the rarer case that the loss was intended. */
function formatRemedyForTerminal(problem: Problem, keyFiles: KeyFiles): string {
  const advice = formatAdvice(problem, getCommandAccess(problem, keyFiles));
  if (advice.command === undefined) return formatRemedy(problem, keyFiles);
  if (problem.deleted !== undefined) return `${problem.remedy}\n${advice.instructions!}`;
  const hint = formatActionHint(problem, keyFiles);
  return [
    problem.remedy,
    formatRecoveryInstructions(advice),
    advice.instructions ?? (hint && `Was the loss intended? ${hint}`),
  ]
    .filter((line) => line !== undefined)
    .join('\n');
}

function toProblemDocument(problem: Problem, keyFiles: KeyFiles) {
  const { id, code, severity, clusters, since, cause, causedBy } = problem;
  return {
    id,
    code,
    severity,
    clusters,
    since,
    cause,
    remedy: formatRemedy(problem, keyFiles),
    causedBy: causedBy ?? null,
  };
}

function toClusterDocument(
  {
    cluster,
    state,
    health,
    ageMs,
    newest,
    newestVerified,
    incomplete,
    retiredKeySnapshotIds,
    drillState,
    lastDrill,
    lastCheck,
    changeLog,
    verifiedUpTo,
    protectedUntil,
    backupsExpireAt,
    bytes,
  }: ClusterState,
  now: Date,
  keyFiles: KeyFiles,
) {
  return {
    cluster,
    health: toHealthDocument(health, (problem) => formatRemedy(problem, keyFiles)),
    state,
    late: health.warnings.some(({ code }) => code === 'backup.due'),
    ageSeconds: ageMs === undefined ? null : Math.round(ageMs / 1000),
    newestProven:
      newestVerified === undefined ? null : { snapshot: newestVerified.id, time: newestVerified.time },
    incomplete: incomplete.map(({ id, missing }) => ({ snapshot: id, missing: missing.length })),
    endedKeys: retiredKeySnapshotIds,
    newest:
      newest === undefined
        ? null
        : {
            snapshot: newest.id,
            time: newest.time,
            proof: newest.proof,
            insteadOf: newest.lastUnambiguousId ?? null,
          },
    drillState,
    drill:
      lastDrill === undefined
        ? null
        : {
            snapshot: lastDrill.snapshot,
            time: lastDrill.time,
            passed: lastDrill.passed,
            recoveryMs: lastDrill.recoveryMs ?? null,
          },
    check: lastCheck ?? null,
    followed:
      changeLog === undefined
        ? null
        : {
            revision: changeLog.revision,
            time: changeLog.time.toISOString(),
            ageSeconds: Math.round((now.getTime() - changeLog.time.getTime()) / 1000),
          },
    verifiedUpTo: verifiedUpTo ?? null,
    protectedUntil: protectedUntil ?? null,
    backupsExpireAt: backupsExpireAt ?? null,
    bytes,
  };
}

function formatChangeLogStatus({ changeLog, verifiedUpTo }: ClusterState, now: Date): string {
  if (changeLog === undefined) return '-';
  const verificationText =
    verifiedUpTo === undefined ? 'unverified' : `verified up to revision ${formatCount(verifiedUpTo)}`;
  return `revision ${formatCount(changeLog.revision)}, ${formatDuration(Math.max(0, now.getTime() - changeLog.time.getTime()))} ago; ${verificationText}`;
}

function formatClusters(clusters: readonly ClusterState[], now: Date): string {
  const hasLocks = clusters.some(({ protectedUntil }) => protectedUntil !== undefined);
  const hasChangeLog = clusters.some(({ changeLog }) => changeLog !== undefined);
  const hasExpiry = clusters.some(({ backupsExpireAt }) => backupsExpireAt !== undefined);
  return formatTable(
    [
      { title: 'CLUSTER' },
      { title: 'HEALTH' },
      { title: 'NEWEST VERIFIED' },
      { title: 'TIME' },
      { title: 'AGE', right: true },
      { title: 'STATE' },
      { title: 'NEWEST' },
      { title: 'PROOF' },
      { title: 'LAST DRILL' },
      ...(hasLocks ? [{ title: 'PROTECTED UNTIL' }] : []),
      ...(hasChangeLog ? [{ title: 'CHANGE LOG' }] : []),
      ...(hasExpiry ? [{ title: 'EXPIRES' }] : []),
    ],
    clusters.map((each) => {
      const { cluster, health, state, ageMs, newest: newestSnapshot, restorable, lastDrill } = each;
      return [
        cluster,
        health.status,
        restorable === undefined
          ? '-'
          : `${restorable.id}${restorable.proof === 'proven' ? '' : restorable.source === 'file' ? ' (import)' : ' (proof: none)'}`,
        restorable === undefined ? '-' : formatTime(restorable.time),
        ageMs === undefined ? '-' : formatDuration(Math.max(0, ageMs)),
        state,
        newestSnapshot?.id ?? '-',
        newestSnapshot === undefined ? '-' : PROOF_LABELS[newestSnapshot.proof],
        lastDrill === undefined
          ? '-'
          : `${lastDrill.passed ? 'passed' : 'failed'} ${formatTime(lastDrill.time)}`,
        ...(hasLocks ? [each.protectedUntil ? formatTime(each.protectedUntil) : 'unknown'] : []),
        ...(hasChangeLog ? [formatChangeLogStatus(each, now)] : []),
        ...(hasExpiry ? [each.backupsExpireAt ? formatTime(each.backupsExpireAt) : '-'] : []),
      ];
    }),
  );
}
