import { findNamedSnapshot, readRestorePoints } from '@etcd-kloset/catalog';
import { type CommandOptions, describeError } from '@etcd-kloset/errors';
import { viewSnapshot } from '@etcd-kloset/inspect';
import {
  type Cluster,
  confirmIncidents,
  DEFAULT_POLICY,
  readPolicy,
  recordAccess,
  withAccessRecord,
} from '@etcd-kloset/kloset';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import {
  buildUndoCommand,
  findClusterPrefixes,
  findScopeNamespace,
  formatObjectName,
  hasWrites,
  type History,
  type IncidentChanges,
  type KubeApi,
  listBursts,
  mayOutlastBackup,
  type Period,
  planRevert,
  readAlertChanges,
  readLiveRevision,
  readObjectChanges,
  resolveDeletionIncident,
  resolvePeriod,
  RevertError,
  type RevertOutcome,
  selectAlertEntries,
  selectScopes,
  withHistory,
  type WithSource,
  writePlan,
} from '@etcd-kloset/revert';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type revertOptions } from '../commands/revert.ts';
import { allowYoungGenerationGrowth } from '../gc-tuning.ts';
import { parseDeletionId } from '../options/value-parsers.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { formatCountWithNoun, formatTime } from '../output/format.ts';
import { findRevertedAlerts } from '../revert/find-reverted-alerts.ts';
import { formatBursts } from '../revert/format-bursts.ts';
import {
  formatInterruption,
  formatNextStep,
  formatOutcome,
  formatPlan,
  listRemaining,
  type Revert,
  toRevertDocument,
} from '../revert/format-revert.ts';
import { expectsRevision, hasRevision, waitForBackup } from '../revert/wait-for-backup.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

type RevertInvocation = Invocation<typeof revertOptions>;

type AlertFinder = (reverted: IncidentChanges, prefixes: readonly string[]) => Promise<string[]>;

export const revert: Action<typeof revertOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const incident = parseIncident(invocation);
  const listsBursts = options.list === true || (incident === undefined && options.since === undefined);
  const api = listsBursts ? undefined : await connect(invocation);
  allowYoungGenerationGrowth();
  try {
    return await withStore(invocation, 'decrypt', async (store, ring) => {
      const { cluster } = await findNamedSnapshot(store, ring, 'latest', options.cluster);
      let catalog = await readRestorePoints(cluster, signal);
      const resolveAlert = async (id: string): Promise<Period> =>
        resolveDeletionIncident(
          cluster,
          catalog,
          id,
          ((await readPolicy(cluster)).policy ?? DEFAULT_POLICY).massDeletion,
        );
      const resolveIncident = async (): Promise<Period> =>
        typeof incident === 'string' ? resolveAlert(incident) : resolvePeriod(catalog, incident ?? options);
      let period = await resolveIncident();
      const latest = catalog.intactSnapshots.at(-1)!;
      const openSnapshot = (id: string) =>
        openNamedSnapshot(store, ring, id, latest.cluster, report.warn, 'look');
      const withSource: WithSource = async (id, revision, work) => {
        const snapshot = await openSnapshot(id);
        // A key that was rotated during the period is attached only to a later snapshot.
        const withKeys = id === latest.id ? [snapshot] : [snapshot, await openSnapshot(latest.id)];
        const decryptor = await loadValueDecryptor(withKeys, options.encryptionConfig, signal);
        return work({ view: await viewSnapshot(snapshot, { revision, signal }), decryptor });
      };
      const namespaces = listSelectedNamespaces(options);
      const liveRevision =
        api !== undefined && mayOutlastBackup(period) ? await readLiveRevision(api, namespaces) : undefined;
      if (liveRevision !== undefined && expectsRevision(catalog, liveRevision)) {
        // The backup would never reach the revision of another cluster.
        const mustWait = await withHistory(period, withSource, async (history) => {
          await findClusterPrefixes(history, api!, namespaces);
          return mayOutlastBackup(history.period);
        });
        if (mustWait) {
          report.note(`waiting until continuous backup has stored revision ${liveRevision}`);
          catalog = await waitForBackup(cluster, liveRevision, { timeoutMs: options.wait, signal });
          period = await resolveIncident();
        }
      }
      const isBackupCurrent = liveRevision !== undefined && hasRevision(catalog, liveRevision);
      [...catalog.warnings, ...period.warnings].forEach(report.warn);
      if (period.startsEarly === true && !listsBursts && options.yes === true && options.dryRun !== true)
        throw new RevertError(
          'revert.not-stored',
          'the period begins much earlier than --since, so --yes does not confirm it',
          {
            advice: `Review the plan with --dry-run. To revert all of it, give the range ${period.from}..${period.to} in place of the times.`,
          },
        );
      const findAlerts: AlertFinder = (changes, prefixes) =>
        findRevertedAlerts(cluster, latest.cluster, period, changes, async (id) =>
          withHistory(await resolveAlert(id), withSource, (history) => readAlertChanges(history, prefixes)),
        );
      const access = { action: 'read', detail: 'revert', revision: period.to } as const;
      return withAccessRecord(cluster, access, report, () =>
        withHistory(period, withSource, (history) => {
          if (history.last.view.kubernetesPrefixes.length === 0)
            throw new RevertError(
              'revert.nothing',
              `the backup of ${latest.cluster} has no Kubernetes objects`,
              {
                advice: 'Restore plain keys with `etcd-kloset write-back`.',
              },
            );
          for (const { from, to } of history.gaps)
            report.warn(
              `the change log does not cover revisions ${from}..${to}, so the states at both ends are compared`,
            );
          return api === undefined
            ? printBursts(history, invocation)
            : planAndWrite(api, cluster, history, { findAlerts, isBackupCurrent }, invocation);
        }),
      );
    });
  } finally {
    api?.close();
  }
};

/** @returns an alert's id, or a range of revisions. @throws UsageError */
function parseIncident({
  arguments: [text],
  options: { since, until },
}: RevertInvocation): string | Pick<Period, 'from' | 'to'> | undefined {
  if (since !== undefined && until !== undefined && since >= until)
    throw new UsageError('--since must be before --until.');
  if (text === undefined) return undefined;
  if ((since ?? until) !== undefined)
    throw new UsageError(
      "An alert's id or a revision range cannot be combined with --since or --until.",
      'Give one of them.',
    );
  const [, from, to] = /^(\d{1,15})\.\.(\d{1,15})$/.exec(text) ?? [];
  if (Number(from) < Number(to)) return { from: Number(from), to: Number(to) };
  if (from !== undefined) throw new UsageError(`In the range ${text}, FROM must be lower than TO.`);
  try {
    return parseDeletionId(text);
  } catch {
    throw new UsageError(
      `${text} is neither the id of an alert nor a range of revisions, such as 1200..1256.`,
      '`etcd-kloset revert` lists the recent changes.',
    );
  }
}

const SELECTORS = ['scope', 'namespace', 'kind', 'name', 'label', 'by'] as const;

function toSelection({ scope, namespace, kind, name, label, by }: RevertInvocation['options']) {
  return { scopes: scope, namespaces: namespace, kinds: kind, names: name, labels: label, authors: by };
}

function listSelectedNamespaces({ namespace, scope }: RevertInvocation['options']): string[] {
  return [...namespace, ...scope.flatMap((each) => findScopeNamespace(each) ?? [])];
}

const NEWER_MISTAKE_ADVICE =
  'If the mistake is newer, wait for continuous backup to store it. Without a follower, run `etcd-kloset backup`.';

function isNarrowed(options: RevertInvocation['options']): boolean {
  return SELECTORS.some((name) => options[name].length > 0);
}

function adviseOnEmptyIncident(options: RevertInvocation['options'], mayBeNewer: boolean): string {
  const selectors = SELECTORS.filter((name) => options[name].length > 0).map((name) =>
    name === 'label' ? '--label' : `--${name} ${options[name].join(',')}`,
  );
  return [
    ...(selectors.length === 0
      ? []
      : [`Check the selection, because no change matches ${selectors.join(' ')}.`]),
    'Objects that controllers recreate are left out.',
    ...(mayBeNewer ? [NEWER_MISTAKE_ADVICE] : []),
  ].join(' ');
}

/** The connection's code is loaded only when the cluster is needed. */
async function connect({
  options: { kubeconfig, context },
  environment,
  ask,
  signal,
}: RevertInvocation): Promise<KubeApi> {
  const { connectToCluster } = await import('@etcd-kloset/revert/connect');
  return connectToCluster({ kubeconfig, context, environment, canPrompt: ask !== undefined, signal });
}

/** The options that a printed command needs to reach the same store and cluster. */
function copyLocationOptions({ options, sourceOf }: RevertInvocation): CommandOptions['revert'] {
  const names = [
    'store',
    'api',
    'apiKeyFile',
    'cluster',
    'keyFile',
    'keyCommand',
    'passphraseFile',
    'encryptionConfig',
    'kubeconfig',
    'context',
  ] as const;
  return Object.fromEntries(
    names.filter((name) => sourceOf(name) === 'command line').map((name) => [name, options[name]]),
  );
}

async function printBursts(history: History, invocation: RevertInvocation): Promise<ExitCode> {
  const { options, report } = invocation;
  const { from, to, ranges, findWriteTime } = history.period;
  const { bursts, total } = await listBursts(history, copyLocationOptions(invocation), toSelection(options));
  const formatWriteTime = (revision: number): string => formatTime(findWriteTime(revision).toISOString());
  const changesText = `${isNarrowed(options) ? 'selected ' : ''}changes between ${formatWriteTime(from)} and ${formatWriteTime(to)}`;
  report.note(
    total === 0
      ? `the backup has no ${changesText}. --list --since TIME shows another period`
      : `the ${total > bursts.length ? `newest ${bursts.length} of ${total} ` : ''}${changesText}:`,
  );
  const until = findWriteTime(ranges.at(-1)!.to).toISOString();
  // --json: when it lists the changes
  report.answer({ bursts, total, until }, () => formatBursts(bursts));
  if (total > bursts.length)
    report.note('--until TIME shows older changes, and -n, --kind and --name narrow the list.');
  report.note(`The backup reaches until ${formatTime(until)}. ${NEWER_MISTAKE_ADVICE}`);
  if (total > 0)
    report.note('Next: run the command below the mistake. It shows a plan, and asks before it writes.');
  return 0;
}

function listExclusionWarnings({ from, to }: Period, { excluded = [] }: IncidentChanges): string[] {
  const names = excluded.map(({ place }) => formatObjectName(place)).join(', ');
  return excluded.length === 0
    ? []
    : [
        `these objects stay deleted, because they were created after the deletions began or a revert has deleted them: ${names}. To restore one, give the range ${from}..${to} with --by deletions and --name`,
      ];
}

/** An alert counts a revert's deletions too, and only this record keeps its command from restoring them. */
async function recordDeletions(
  cluster: Cluster,
  writes: RevertOutcome['writes'],
  report: RevertInvocation['report'],
): Promise<void> {
  const deletedUids =
    writes?.changes.flatMap(({ type, uid }) => (type === 'deleted' ? (uid ?? []) : [])) ?? [];
  if (deletedUids.length === 0) return;
  const detail = `revert deleted ${formatCountWithNoun(deletedUids.length, 'object')}`;
  await recordAccess(cluster, { action: 'delete', detail, deletedUids }, report);
}

async function planAndWrite(
  api: KubeApi,
  cluster: Cluster,
  history: History,
  { findAlerts, isBackupCurrent }: { readonly findAlerts: AlertFinder; readonly isBackupCurrent: boolean },
  invocation: RevertInvocation,
): Promise<ExitCode> {
  const { options, report, signal } = invocation;
  const { period } = history;
  const namespaces = listSelectedNamespaces(options);
  const prefixes = await findClusterPrefixes(history, api, namespaces);
  const hasScope = options.scope.length > 0;
  const location = copyLocationOptions(invocation);
  const inScope = hasScope
    ? await selectScopes(history, api, options.scope, location)
    : period.deletions && (await selectAlertEntries(history, location));
  const stored = await readObjectChanges(history, {
    ...toSelection(options),
    prefixes,
    keysInScope: inScope?.keys,
    startsByKey: inScope?.startsByKey,
  });
  const plannedKeys = new Set(stored.changes.map(({ key }) => key));
  const incidentChanges = {
    ...stored,
    unreadable: [
      ...stored.unreadable,
      // The user has chosen a part of the alert, so the rest of its action is not missing.
      ...(hasScope || !isNarrowed(options) ? (inScope?.beyondPeriod ?? []) : []).filter(
        ({ key }) => !plannedKeys.has(key),
      ),
    ],
  };
  const exclusionWarnings = listExclusionWarnings(period, stored);
  exclusionWarnings.forEach(report.warn);
  if (incidentChanges.changes.length + incidentChanges.unreadable.length === 0)
    throw new RevertError(
      'revert.nothing',
      `the backup has no change to the selected objects after revision ${period.from}, up to revision ${period.to} at ${formatTime(period.findWriteTime(period.to).toISOString())}`,
      { advice: adviseOnEmptyIncident(options, period.endOfBackup !== undefined && !isBackupCurrent) },
    );
  const plan = await planRevert(api, incidentChanges, {
    overwriteConflicts: options.overwriteConflicts === true,
    deleteCreated: options.deleteCreated === true,
    recreate: options.recreate,
    revisionBefore: period.from,
  });
  let result: Revert = {
    api,
    period,
    incidentChanges,
    plan: { ...plan, warnings: [...exclusionWarnings, ...plan.warnings] },
    lacksNewestWrites: mayOutlastBackup(period) && !isBackupCurrent,
    showsDiff: options.diff === true,
    reportsKeptObjects: hasScope,
    related: inScope,
    isTerminal: report.isTerminal,
    hasEncryptionConfig: options.encryptionConfig.length > 0,
  };
  plan.warnings.forEach(report.warn);
  const isDryRun = options.dryRun === true;
  if (!isDryRun && hasWrites(plan)) {
    // The result lists the other entries too, so the plan has them only if they can still change the decision.
    const planText = formatPlan(options.yes === true ? { ...result, related: undefined } : result);
    await requireUserConfirmation(invocation, planText, 'revert.not-agreed');
    await recordAccess(cluster, { action: 'restore', detail: 'revert', revision: period.from }, report);
    const toUndoCommand = (writes: RevertOutcome['writes']): string | undefined =>
      writes && buildUndoCommand(writes, location);
    let listWrites = (): RevertOutcome['writes'] => undefined;
    report.adviseOnFailure(() =>
      formatInterruption(listWrites()?.changes.length ?? 0, toUndoCommand(listWrites())),
    );
    const outcome = await writePlan(api, plan, {
      waitMs: options.wait ?? MINUTE_MS,
      note: report.note,
      signal,
      onStart: (list) => (listWrites = list),
    }).finally(() => recordDeletions(cluster, listWrites(), report));
    result = { ...result, outcome, undoCommand: toUndoCommand(outcome.writes) };
  }
  const isComplete = listRemaining(result).length === 0;
  // The cluster is repaired even if the store is read-only, so a failure to record that is only a warning.
  try {
    const isWholeAlert = period.deletions !== undefined && !isNarrowed(options);
    const ids =
      isDryRun || !isComplete
        ? []
        : isWholeAlert
          ? [period.deletions.id ?? invocation.arguments[0]!]
          : await findAlerts(incidentChanges, prefixes);
    if (ids.length > 0) {
      await confirmIncidents(cluster, ids);
      report.note('the incident is closed');
    }
  } catch (error) {
    report.warn(`the incident could not be closed: ${describeError(error)}`);
  }
  // --json: for a plan or a revert
  report.answer(toRevertDocument(result), () =>
    result.outcome === undefined ? formatPlan(result) : formatOutcome(result),
  );
  report.note(formatNextStep(result));
  return isComplete ? 0 : PARTIAL_SUCCESS;
}
