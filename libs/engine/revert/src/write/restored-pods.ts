/* Checks that each restored workload creates as many pods as it had. It does not wait until they are ready. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { getAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import { buildPath, findObject, type KubeApi, REQUESTS_AT_ONCE } from '../cluster/kube-api.ts';
import { getFields, getList, getMetadata, isKind } from '../objects/object-fields.ts';
import { countPods, ROLLING_KINDS } from '../objects/workloads.ts';
import { buildObjectPath, type Step } from '../plan/plan-step.ts';
import { KubeStatusError } from '../revert-error.ts';
import { type Rejection, type RestoredRules } from './restored-rules.ts';
import { pause, RETRY_MS, type WriteContext } from './write-context.ts';

interface Shortage {
  readonly step: Step;
  readonly live: JsonObject;
  /** A StatefulSet creates its next pod only when the previous one is ready. */
  readonly awaitsReadiness: boolean;
}

function restoresWorkload({ action, change: { type, before, partOf } }: Step): boolean {
  return (
    type === 'deleted' &&
    (action === 'create' || action === 'finish') &&
    partOf === undefined &&
    isKind(before, ...ROLLING_KINDS, 'ReplicaSet.apps', 'ReplicationController')
  );
}

/** An autoscaler, or the loss of Nodes, may have lowered the number of pods that the workload should have. */
function countWantedPods(live: JsonObject): number {
  if (!isKind(live, 'DaemonSet.apps')) return Number(getAtPath(live, 'spec', 'replicas'));
  const isObserved = getAtPath(live, 'status', 'observedGeneration') !== undefined;
  return isObserved ? Number(getAtPath(live, 'status', 'desiredNumberScheduled') ?? 0) : Infinity;
}

async function listShortages(api: KubeApi, steps: readonly Step[]): Promise<Shortage[]> {
  const findShortage = async (step: Step): Promise<Shortage[]> => {
    // The verification reports an object that is gone or cannot be read.
    const live = await findObject(api, buildObjectPath(step.change)).catch((error: unknown) => {
      if (error instanceof KubeStatusError) return undefined;
      throw error;
    });
    if (
      live === undefined ||
      countPods(live) >= Math.min(countPods(step.change.before), countWantedPods(live))
    )
      return [];
    const isOrdered = getAtPath(live, 'spec', 'podManagementPolicy') === 'OrderedReady';
    return [{ step, live, awaitsReadiness: isOrdered && countPods(live) > 0 }];
  };
  return (await mapConcurrently(steps, REQUESTS_AT_ONCE, findShortage)).flat();
}

/** Only events show why a controller cannot create a pod, and they come late, so a dry run asks the API server. */
async function findRejection(api: KubeApi, { step, live }: Shortage): Promise<Rejection | undefined> {
  const template = getFields(live, 'spec', 'template');
  const volumes = [
    ...getList(template, 'spec', 'volumes'),
    ...getList(live, 'spec', 'volumeClaimTemplates')
      .map((claim) => getMetadata(claim, 'name'))
      .map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
  ];
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...getFields(template, 'metadata'), generateName: `${step.change.place.name!}-` },
    spec: { ...getFields(template, 'spec'), volumes },
  };
  const collection = buildPath('v1', { resource: 'pods', namespace: step.change.place.namespace });
  try {
    await api.request('POST', `${collection}?dryRun=All`, pod);
    return undefined;
  } catch (error) {
    if (!(error instanceof KubeStatusError)) throw error;
    // The user may lack a permission that the controller has.
    return error.message.includes('cannot create resource') ? undefined : [step, error];
  }
}

/** Waits until the restored workloads have created their pods, and suspends the restored rules that reject these. */
export async function waitForPods(
  { api, signal }: WriteContext,
  steps: readonly Step[],
  rules: RestoredRules,
  deadline: number,
): Promise<void> {
  let pending = steps.filter(restoresWorkload);
  while (pending.length > 0 && Date.now() < deadline) {
    await pause(RETRY_MS, signal);
    const shortages = (await listShortages(api, pending)).filter(({ awaitsReadiness }) => !awaitsReadiness);
    const rejections = await mapConcurrently(shortages, REQUESTS_AT_ONCE, (each) => findRejection(api, each));
    await rules.suspend(rejections.filter((rejection) => rejection !== undefined));
    pending = shortages.map(({ step }) => step);
  }
}

/** Reports each restored workload that lacks pods, unless it only waits until one of them is ready. */
export async function reportMissingPods(
  { api, reportLoss }: WriteContext,
  steps: readonly Step[],
  rules: RestoredRules,
): Promise<void> {
  for (const shortage of await listShortages(api, steps.filter(restoresWorkload))) {
    const { step, live, awaitsReadiness } = shortage;
    const rejection = await findRejection(api, shortage);
    if (awaitsReadiness && (rejection === undefined || rules.listCauses(rejection).length === 0)) continue;
    const reason =
      rejection === undefined
        ? 'Its events may say why.'
        : `The API server refuses the others: ${rejection[1].message}`;
    reportLoss(
      step,
      `It has only ${countPods(live)} of its ${formatCountWithNoun(countPods(step.change.before), 'pod')}. ${reason}`,
    );
  }
}
