import { askForConsent, describeError } from '@etcd-kloset/errors';
import {
  type KeyRing,
  listClusters,
  describeLoss,
  formatRevisionSpan,
  openStore,
  parseObjectName,
  planRepair,
  repair as repairStore,
  type RecordedLoss,
  type RepairPlan,
  type RepairStep,
  type Store,
} from '@etcd-kloset/kloset';
import { type Action, type Invocation } from '../commands/command.ts';
import { type repairOptions } from '../commands/repair.ts';
import { toLossDocument } from '../output/snapshot-json.ts';
import { formatCount, formatCountWithNoun } from '../output/format.ts';
import { withStorage } from '../store/with-storage.ts';
import { withStore } from '../store/with-store.ts';
import { formatLossWarning, listLosses } from './repair-losses.ts';

type RepairInvocation = Invocation<typeof repairOptions>;

/** Repair runs in rounds, because a restored record can reveal further missing objects. */
const MAX_ROUNDS = 5;

interface Outcome {
  readonly done: RepairStep[];
  readonly failed: { readonly step: RepairStep; readonly error: Error }[];
  /** Steps that were planned but not confirmed. */
  readonly planned: readonly RepairStep[];
  readonly left: RepairPlan['left'];
  /** The losses that were recorded when the last round was planned. */
  readonly losses: readonly RecordedLoss[];
}

export const repair: Action<typeof repairOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  // Only the owner key can repair.
  const noWriterOrMaintenanceKey = { writerKeyFile: undefined, keeperKeyFile: undefined };
  const { outcome, names: clusterNamesById } = await withStore(
    {
      ...invocation,
      options: { ...options, ...noWriterOrMaintenanceKey },
      sourceOf: (option) => optionSourceIgnoringLimitedKeys(invocation, option),
    },
    'decrypt',
    async (store, ring) => {
      const clusters = await listClusters(store, ring);
      const runRepair = (from?: Store): Promise<Outcome> => repairUntilDone(store, ring, from, invocation);
      const { from: sourceStoreUrl } = options;
      return {
        names: new Map(clusters.map(({ cluster, name }) => [cluster.id, name])),
        outcome:
          sourceStoreUrl === undefined
            ? await runRepair()
            : await withStorage(
                sourceStoreUrl,
                { report, signal, retryTimeoutMs: options.retryTimeout },
                async (storage) => runRepair(await openStore(storage)),
              ),
      };
    },
  );
  const {
    done: completedSteps,
    failed: failedSteps,
    planned: unexecutedSteps,
    left: unrepairedObjects,
  } = outcome;
  for (const { step, error } of failedSteps) report.warn(`${step.object}: ${describeError(error)}`);
  const toStepDocument = (step: RepairStep) => toRepairStepDocument(step, clusterNamesById);
  const losses = listLosses(outcome.losses, completedSteps, clusterNamesById);
  report.answer(
    {
      done: completedSteps.map(toStepDocument),
      failed: failedSteps.map(({ step, error }) => ({
        ...toStepDocument(step),
        error: describeError(error),
      })),
      planned: unexecutedSteps.map(toStepDocument),
      left: unrepairedObjects,
      losses,
    },
    () => formatRepairResult(outcome, losses.length > 0),
  );
  if (losses.length > 0) report.warn(formatLossWarning(losses));
  if (failedSteps.length + unexecutedSteps.length + unrepairedObjects.length > 0) return 1;
  return losses.length === 0 ? 0 : 5;
};

function optionSourceIgnoringLimitedKeys(
  { sourceOf }: RepairInvocation,
  option: string,
): ReturnType<RepairInvocation['sourceOf']> {
  return option === 'writerKeyFile' || option === 'keeperKeyFile'
    ? 'default'
    : sourceOf(option as 'identityFile');
}

async function repairUntilDone(
  store: Store,
  ring: KeyRing,
  sourceStore: Store | undefined,
  { options, report, signal, ask }: RepairInvocation,
): Promise<Outcome> {
  const completedSteps: RepairStep[] = [];
  for (let round = 1; ; round++) {
    const repairPlan = await planRepair(store, ring, {
      from: sourceStore,
      signal,
      cluster: options.cluster,
      temporaryFolder: options.tempDir,
      readAll: options.readAll === true && round === 1,
      progress: (progress) => report.progress({ stage: 'check', ...progress }),
    });
    const { steps, left, losses } = repairPlan;
    const outcome: Outcome = { done: completedSteps, failed: [], planned: steps, left, losses };
    // Execute an empty plan too, because that clears the record of corruption for objects that are intact again.
    if (steps.length === 0) await repairStore(repairPlan, { signal });
    if (steps.length === 0 || round > MAX_ROUNDS) return outcome;
    if (options.yes !== true) {
      if (ask === undefined) return outcome;
      report.explain(['Repair plan:', ...steps.map((step) => `  ${formatStep(step)}`)].join('\n'));
      if (!(await askForConsent(ask, 'Continue? Type yes: '))) return outcome;
    }
    const result = await repairStore(repairPlan, { from: sourceStore, signal }, (step) => {
      report.note(formatStep(step));
    });
    completedSteps.push(...result.done);
    // Stop if a step failed, because another round would fail in the same way.
    if (result.failed.length > 0) return { ...outcome, failed: [...result.failed], planned: [] };
  }
}

function toRepairStepDocument(step: RepairStep, clusterNamesById: ReadonlyMap<string, string>) {
  return {
    do: step.do,
    object: step.object,
    cluster: step.cluster.id,
    clusterName: clusterNamesById.get(step.cluster.id) ?? null,
    text: formatStep(step),
    lost: step.do === 'mark incomplete' ? toLossDocument({ ...step.loss, keys: step.keys.length }) : null,
  };
}

/** How many of the lost keys are listed. */
const MAX_KEYS_LISTED = 10;

function formatStep(step: RepairStep): string {
  const { object: objectName } = step;
  switch (step.do) {
    case 'put back':
      return `restore ${objectName} from its intact copy in the ${step.from}`;
    case 'make table':
      return `rebuild ${objectName} from ${formatCountWithNoun(step.sections.length, 'chunk')}`;
    case 'make chunk':
      return `rebuild ${objectName}: ${formatCount(step.rebuild.found)} of ${formatCountWithNoun(step.rebuild.rows.length, 'row')} are in other chunks`;
    case 'mark incomplete':
      return `mark snapshot ${parseObjectName(objectName).id} as incomplete: it has permanently lost ${describeLoss(step.loss)}${formatLostKeys(step.keys)}`;
    case 'mark whole':
      return `mark snapshot ${parseObjectName(objectName).id} as complete again`;
    case 'mark lost':
      return `record that the change log has permanently lost ${formatRevisionSpan(step.revisions)}`;
    case 'remove':
      return `delete ${objectName}: it is corrupt${parseObjectName(objectName).kind === 'followed' ? '' : ' and not needed'}`;
  }
}

function formatLostKeys(keys: readonly Uint8Array[]): string {
  if (keys.length === 0) return '';
  const shownKeys = keys.slice(0, MAX_KEYS_LISTED).map((key) => Buffer.from(key).toString());
  const omittedCount = keys.length - shownKeys.length;
  return `, affecting the keys ${shownKeys.join(', ')}${omittedCount > 0 ? ` and ${formatCount(omittedCount)} more` : ''}`;
}

function formatRepairResult(
  { done: completedSteps, failed: failedSteps, planned: unexecutedSteps, left: unrepairedObjects }: Outcome,
  hasLosses: boolean,
): string {
  const incompleteCount = completedSteps.filter((step) => step.do === 'mark incomplete').length;
  return [
    ...(unexecutedSteps.length === 0
      ? []
      : [
          'These steps were planned but not run:',
          ...unexecutedSteps.map((step) => `  ${formatStep(step)}`),
          'Add --yes to run them.',
        ]),
    ...unrepairedObjects.map(({ object: objectName, why }) => `not repaired: ${objectName}\n  ${why}`),
    ...(completedSteps.length === 0
      ? []
      : [
          `${formatCountWithNoun(completedSteps.length, 'step')} done${hasLosses ? ', but not everything could be repaired' : ''}`,
        ]),
    ...(incompleteCount === 0
      ? []
      : [
          `${formatCountWithNoun(incompleteCount, 'snapshot')} could not be repaired; take a backup unless \`etcd-kloset status\` shows a newer one`,
        ]),
    ...(failedSteps.length === 0
      ? []
      : [`${formatCountWithNoun(failedSteps.length, 'step')} failed: see above, then run repair again`]),
    ...(completedSteps.length + failedSteps.length + unexecutedSteps.length + unrepairedObjects.length === 0
      ? [
          hasLosses
            ? 'nothing was repaired, and the recorded losses remain'
            : 'there is no known damage to repair; `etcd-kloset check` searches for more',
        ]
      : []),
  ].join('\n');
}
