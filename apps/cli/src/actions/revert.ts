import { homedir } from 'node:os';
import path from 'node:path';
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
  hasWrites,
  type History,
  type KubeApi,
  listBursts,
  type Period,
  planRevert,
  readObjectChanges,
  resolveDeletionIncident,
  resolvePeriod,
  RevertError,
  type RevertOutcome,
  toBurstDocument,
  withHistory,
  writePlan,
} from '@etcd-kloset/revert';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type revertOptions } from '../commands/revert.ts';
import { allowYoungGenerationGrowth } from '../gc-tuning.ts';
import { parseDeletionId } from '../options/value-parsers.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { formatTime } from '../output/format.ts';
import {
  formatInterruption,
  formatNextStep,
  formatOutcome,
  formatPlan,
  listRemaining,
  type Revert,
  toRevertDocument,
} from '../revert/format-revert.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

type RevertInvocation = Invocation<typeof revertOptions>;

const PARTIAL_SUCCESS: ExitCode = 5;

export const revert: Action<typeof revertOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const incident = parseIncident(invocation);
  const listsBursts = options.list === true || (incident === undefined && options.since === undefined);
  if (listsBursts && isNarrowed(options))
    throw new UsageError(
      '--namespace, --kind, --name, --label and --by narrow a revert, not the list.',
      'Give an incident or --since, without --list.',
    );
  const api = listsBursts ? undefined : await connect(invocation);
  allowYoungGenerationGrowth();
  try {
    return await withStore(invocation, 'decrypt', async (store, ring) => {
      const { cluster } = await findNamedSnapshot(store, ring, 'latest', options.cluster);
      const catalog = await readRestorePoints(cluster, signal);
      const period =
        typeof incident === 'string'
          ? resolveDeletionIncident(
              catalog,
              incident,
              ((await readPolicy(cluster)).policy ?? DEFAULT_POLICY).massDeletion,
            )
          : resolvePeriod(catalog, incident ?? options);
      [...catalog.warnings, ...period.warnings].forEach(report.warn);
      if (period.startsEarly === true && !listsBursts && options.yes === true && options.dryRun !== true)
        throw new RevertError(
          'revert.not-stored',
          'the period begins much earlier than --since, so --yes does not confirm it',
          {
            advice: `Review the plan with --dry-run. To revert all of it, give the range ${period.from}..${period.to} in place of the times.`,
          },
        );
      const latest = catalog.intactSnapshots.at(-1)!;
      const openSnapshot = (id: string) =>
        openNamedSnapshot(store, ring, id, latest.cluster, report.warn, 'look');
      const access = { action: 'read', detail: 'revert', revision: period.to } as const;
      return withAccessRecord(cluster, access, report, () =>
        withHistory(
          period,
          async (id, revision, work) => {
            const snapshot = await openSnapshot(id);
            // A key that was rotated during the period is attached only to a later snapshot.
            const withKeys = id === latest.id ? [snapshot] : [snapshot, await openSnapshot(latest.id)];
            const decryptor = await loadValueDecryptor(withKeys, options.encryptionConfig, signal);
            return work({ view: await viewSnapshot(snapshot, { revision, signal }), decryptor });
          },
          (history) => {
            if (history.last.view.kubernetesPrefixes.length === 0)
              throw new RevertError(
                'revert.nothing',
                `the backup of ${latest.cluster} has no Kubernetes objects`,
                {
                  advice: 'Restore plain keys with `etcd-kloset write-back`.',
                },
              );
            if (!history.hasEveryWrite)
              report.warn(
                `the change log does not cover the period, so the states at revisions ${period.from} and ${period.to} are compared`,
              );
            return api === undefined
              ? printBursts(history, invocation)
              : planAndWrite(api, cluster, history, invocation);
          },
        ),
      );
    });
  } finally {
    await api?.close();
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
    throw new UsageError('An incident cannot be combined with --since or --until.', 'Give one of them.');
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

const SELECTORS = ['namespace', 'kind', 'name', 'label', 'by'] as const;

function isNarrowed(options: RevertInvocation['options']): boolean {
  return SELECTORS.some((name) => options[name].length > 0);
}

function adviseOnEmptyIncident(options: RevertInvocation['options'], { endOfBackup }: Period): string {
  const selectors = SELECTORS.filter((name) => options[name].length > 0).map((name) =>
    name === 'label' ? '--label' : `--${name} ${options[name].join(',')}`,
  );
  return [
    ...(selectors.length === 0
      ? []
      : [`Check the selection, because no change matches ${selectors.join(' ')}.`]),
    'Objects that controllers recreate are left out.',
    ...(endOfBackup === undefined
      ? []
      : ['If the mistake is newer than the backup, run `etcd-kloset backup` first.']),
  ].join(' ');
}

/** The client library is large, so it is loaded only when the cluster is needed. */
async function connect({ options, environment, signal }: RevertInvocation): Promise<KubeApi> {
  const { connectToCluster } = await import('@etcd-kloset/revert/connect');
  const kubeconfig = options.kubeconfig ?? path.join(environment['HOME'] ?? homedir(), '.kube', 'config');
  return connectToCluster({ kubeconfig, context: options.context, signal });
}

/** The options that a printed command needs to reach the same store and cluster. */
function copyLocationOptions({ options, sourceOf }: RevertInvocation): CommandOptions['revert'] {
  const names = [
    'store',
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
  const { report } = invocation;
  const { from, to, findWriteTime } = history.period;
  const { bursts, total } = await listBursts(history);
  const documents = bursts.map((burst) => toBurstDocument(burst, copyLocationOptions(invocation)));
  const periodText = `between ${formatTime(findWriteTime(from).toISOString())} and ${formatTime(findWriteTime(to).toISOString())}`;
  report.note(
    total === 0
      ? `the backup has no changes ${periodText}. --list --since TIME shows another period`
      : `the ${total > bursts.length ? `${bursts.length} largest of ${total} ` : ''}bursts of changes ${periodText}:`,
  );
  // --json: when it lists bursts
  report.answer({ bursts: documents }, () =>
    documents.map(({ time, summary, command }) => `${formatTime(time)}  ${summary}\n  ${command}`).join('\n'),
  );
  if (total > 0)
    report.note('Next: run the command below the mistake. It shows a plan, and asks before it writes.');
  return 0;
}

async function planAndWrite(
  api: KubeApi,
  cluster: Cluster,
  history: History,
  invocation: RevertInvocation,
): Promise<ExitCode> {
  const { options, report, signal } = invocation;
  const { period } = history;
  const incidentChanges = await readObjectChanges(history, {
    prefixes: await findClusterPrefixes(history, api, options.namespace),
    namespaces: options.namespace,
    kinds: options.kind,
    names: options.name,
    labels: options.label,
    authors: options.by,
  });
  if (incidentChanges.changes.length + incidentChanges.unreadable.length === 0)
    throw new RevertError(
      'revert.nothing',
      `the backup has no change to the selected objects after revision ${period.from}, up to revision ${period.to} at ${formatTime(period.findWriteTime(period.to).toISOString())}`,
      { advice: adviseOnEmptyIncident(options, period) },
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
    plan,
    isTerminal: report.isTerminal,
    hasEncryptionConfig: options.encryptionConfig.length > 0,
  };
  if (period.endOfBackup !== undefined && options.until === undefined)
    report.warn(
      `the backup ends at ${formatTime(period.endOfBackup.toISOString())}. If the mistake went on after that, this plan lacks the rest`,
    );
  plan.warnings.forEach(report.warn);
  const isDryRun = options.dryRun === true;
  if (!isDryRun && hasWrites(plan)) {
    await requireUserConfirmation(invocation, formatPlan(result), 'revert.not-agreed');
    await recordAccess(cluster, { action: 'restore', detail: 'revert', revision: period.from }, report);
    const toUndoCommand = (writes: RevertOutcome['writes']): string | undefined =>
      writes && buildUndoCommand(writes, copyLocationOptions(invocation));
    let listWrites = (): RevertOutcome['writes'] => undefined;
    report.adviseOnFailure(() =>
      formatInterruption(listWrites()?.changes.length ?? 0, toUndoCommand(listWrites())),
    );
    const outcome = await writePlan(api, plan, {
      waitMs: options.wait ?? MINUTE_MS,
      note: report.note,
      signal,
      onStart: (list) => (listWrites = list),
    });
    result = { ...result, outcome, undoCommand: toUndoCommand(outcome.writes) };
  }
  const isComplete = listRemaining(result).length === 0;
  const closesIncident = !isDryRun && isComplete && period.deletions !== undefined && !isNarrowed(options);
  // The cluster is repaired even if the store is read-only, so a failure to record that is only a warning.
  if (closesIncident)
    await confirmIncidents(cluster, invocation.arguments).then(
      () => report.note('the incident is closed'),
      (error: unknown) => report.warn(`the incident could not be closed: ${describeError(error)}`),
    );
  // --json: for a plan or a revert
  report.answer(toRevertDocument(result), () =>
    result.outcome === undefined ? formatPlan(result) : formatOutcome(result),
  );
  report.note(formatNextStep(result));
  return isComplete ? 0 : PARTIAL_SUCCESS;
}
