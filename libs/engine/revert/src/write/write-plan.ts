import { getStringAtPath, type JsonObject, rankForApply } from '@etcd-kloset/kubernetes';
import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  buildVolumePath,
  createOwnerFinder,
  type KubeApi,
  REQUESTS_AT_ONCE,
  UNFINISHED_MANAGER,
} from '../cluster/kube-api.ts';
import { type ObjectChange } from '../incident/object-changes.ts';
import { type ChangeRange } from '../incident/undo-command.ts';
import { hasManager } from '../objects/field-managers.ts';
import { getMetadata, withFields } from '../objects/object-fields.ts';
import { type RevertPlan } from '../plan/plan-revert.ts';
import { buildObjectPath, isWrite, type Step } from '../plan/plan-step.ts';
import { hasStatus, KubeStatusError, RevertError } from '../revert-error.ts';
import { finishObject } from './finish-object.ts';
import { reportMissingPods, waitForPods } from './restored-pods.ts';
import { RestoredRules } from './restored-rules.ts';
import { verifySteps, waitForKubernetes } from './verify-plan.ts';
import { editObject, pause, RETRY_MS, SETTLE_MS, type WriteContext } from './write-context.ts';
import { writeObject, type WrittenStep } from './write-object.ts';
import { divideIntoStages } from './write-order.ts';

export interface RevertOutcome {
  readonly written: ReadonlySet<ObjectChange>;
  /** What failed or was lost while writing. The problems of the plan are not repeated. */
  readonly problems: ReadonlyMap<ObjectChange, ReadonlySet<string>>;
  /** How the objects differed from the plan when they were read again. */
  readonly differences: ReadonlyMap<ObjectChange, string>;
  /** What this run has changed, including unfinished objects. Undefined if nothing was written. */
  readonly writes: ChangeRange | undefined;
}

interface WriteOptions {
  /** How long to retry objects that wait for a webhook, a definition or another object, and to wait for finalizers and bindings. */
  readonly waitMs: number;
  readonly note: (sentence: string) => void;
  readonly signal: AbortSignal;
  /** Receives a function that lists the writes so far, for a run that ends with an error. */
  readonly onStart?: (listWrites: () => RevertOutcome['writes']) => void;
}

/** A controller needs a moment to notice that its cause is gone, and may be about to write once more. */
const STAGE_PAUSE_MS = 1000;

/** @throws RevertError if a volume cannot be protected or the API server is unreachable; the signal's reason */
export async function writePlan(
  cluster: KubeApi,
  plan: RevertPlan,
  { waitMs, note, signal, onStart }: WriteOptions,
): Promise<RevertOutcome> {
  const revisions = { from: Infinity, to: 0 };
  const recordRevision = (object: JsonObject | undefined): void => {
    const revision = Number(getMetadata(object, 'resourceVersion'));
    if (revision > 0)
      Object.assign(revisions, {
        from: Math.min(revisions.from, revision - 1),
        to: Math.max(revisions.to, revision),
      });
  };
  const api: KubeApi = {
    ...cluster,
    async request(method, path, body) {
      const answer = await cluster.request(method, path, body);
      if ((method === 'POST' || method === 'PUT') && !path.includes('dryRun=')) recordRevision(answer);
      return answer;
    },
  };
  for (const { name, volume } of plan.volumesToRetain)
    await editObject(cluster, buildVolumePath(name), volume, (current) =>
      withFields(current, 'spec', { persistentVolumeReclaimPolicy: 'Retain' }),
    );

  const problems = new Map<ObjectChange, Set<string>>();
  const context: WriteContext = {
    api,
    plan,
    findOwner: createOwnerFinder(api),
    missing: new Set(
      plan.steps.filter(
        ({ change, live, action }) =>
          change.type === 'deleted' && (action === 'create' || (live === undefined && action === 'none')),
      ),
    ),
    reportLoss: ({ change }, sentence) =>
      problems.set(change, (problems.get(change) ?? new Set<string>()).add(sentence)),
    note,
    signal,
  };
  const rules = new RestoredRules(context);
  const firstWrites = new Map<Step, WrittenStep>();
  const listWrites = (): RevertOutcome['writes'] => {
    // A binding is not undone, because that would release a volume.
    const changes = [...firstWrites.values()]
      .filter(({ step }) => step.action !== 'bind')
      .map(({ step: { change, action, live }, object }) => ({
        place: change.place,
        uid: live && getMetadata(live, 'uid'),
        type:
          action === 'create'
            ? ('created' as const)
            : action === 'delete' || getMetadata(object, 'uid') !== getMetadata(live, 'uid')
              ? ('deleted' as const)
              : ('changed' as const),
      }));
    return changes.length === 0 || revisions.to === 0 ? undefined : { ...revisions, changes };
  };
  onStart?.(listWrites);
  const written = new Set<ObjectChange>();
  const waiting = new Map<Step, RevertError>();
  const restoresDefinition = plan.steps.some(
    (step) => isWrite(step) && step.change.place.resource === 'customresourcedefinitions',
  );
  const carryOut = async (step: Step): Promise<void> => {
    waiting.delete(step);
    try {
      const firstWrite = firstWrites.get(step) ?? (await writeObject(context, step));
      firstWrites.set(step, firstWrite);
      // The answer to the write itself may have been a timeout.
      if (step.action !== 'finish' && hasManager(firstWrite.object, (name) => name === UNFINISHED_MANAGER))
        recordRevision(firstWrite.object);
      context.missing.delete(step);
      if (step.action !== 'delete') await finishObject(context, firstWrite.step, firstWrite.object!);
      written.add(step.change);
    } catch (error) {
      if (
        !(error instanceof RevertError) ||
        error.code === 'revert.unreachable' ||
        error.code === 'revert.bad-kubeconfig'
      )
        throw error;
      const isByRule = rules.listCauses([step, error]).length > 0;
      if (isTemporary(error) || isByRule || (restoresDefinition && hasStatus(error, 404)))
        waiting.set(step, error);
      else context.reportLoss(step, describeFailure(error));
    }
  };
  const carryOutInOrder = async (steps: readonly Step[]): Promise<void> => {
    for (const ofRank of Map.groupBy(
      steps,
      ({ change }) => rankForApply((change.before ?? change.after)!).rank,
    ).values()) {
      await forEachConcurrently(ofRank, { atOnce: REQUESTS_AT_ONCE }, carryOut);
      // The controller must have seen the parts of a rollout before it sees their workload.
      if (ofRank.some(({ change }) => change.partOf !== undefined)) await pause(STAGE_PAUSE_MS, signal);
    }
  };
  const retryWaiting = async (): Promise<void> => {
    const deadline = Date.now() + waitMs;
    for (let round = 0; waiting.size > 0; round++) {
      const waitingCount = waiting.size;
      await rules.suspend([...waiting]);
      await carryOutInOrder(plan.steps.filter((step) => waiting.has(step)));
      if (waiting.size < waitingCount) continue;
      // An object that waits for another one can only continue if the API server accepts that one.
      const refusal = [...waiting.values()].find((error) => error instanceof KubeStatusError);
      if (refusal === undefined || Date.now() >= deadline) return;
      if (round % 15 === 3) note(`retrying ${waiting.size} of the objects: ${refusal.message}`);
      await pause(RETRY_MS, signal);
    }
  };

  const writes = plan.steps.filter((step) => isWrite(step) && step.action !== 'delete');
  const deletions = plan.steps.filter(({ action }) => action === 'delete').reverse();
  const recreation = writes.find(({ mayRecreate }) => mayRecreate);
  /** A deletion's answer has no revision, so the revisions of a list before and after it stand in. */
  const recordCurrentRevision = async (offset: number): Promise<void> => {
    const step = deletions[0] ?? recreation;
    if (step === undefined) return;
    const list = await api.request('GET', `${buildObjectPath(step.change, true)}?limit=1`);
    recordRevision({
      metadata: { resourceVersion: String(Number(getMetadata(list, 'resourceVersion')) + offset) },
    });
  };
  await recordCurrentRevision(1);
  const stages = divideIntoStages([...writes.filter((step) => !createsInterceptor(step)), ...deletions]);
  const limit = { deadline: Date.now() + waitMs, signal };
  for (const stage of stages) {
    await carryOutInOrder(stage.filter(({ action }) => action !== 'delete'));
    // A webhook that the incident created may be what refuses the other writes.
    const ofStage = stage.filter(({ action }) => action === 'delete');
    await carryOutInOrder(ofStage);
    if (stage === stages.at(-1)) break;
    const deleted = ofStage.filter(({ change }) => written.has(change));
    await waitForKubernetes(api, deleted, limit);
    await pause(STAGE_PAUSE_MS, signal);
  }
  await retryWaiting();
  const listWritten = (): Step[] => plan.steps.filter(({ change }) => written.has(change));
  await waitForPods(context, listWritten(), rules, Date.now() + waitMs);
  for (const [step, error] of await rules.reinstate())
    context.reportLoss(
      step,
      `Its rules are still suspended. ${describeFailure(error)} Run this command again.`,
    );
  await recordCurrentRevision(0);
  const stillWaiting = new Map(waiting);
  waiting.clear();
  await carryOutInOrder(writes.filter(createsInterceptor));
  await retryWaiting();
  for (const [step, error] of [...stillWaiting, ...waiting]) context.reportLoss(step, describeFailure(error));
  const finished = plan.steps.flatMap((step): WrittenStep[] => {
    if (written.has(step.change)) return [firstWrites.get(step)!];
    return step.action === 'none' && step.problems.length === 0 ? [{ step, object: step.live }] : [];
  });
  await waitForKubernetes(api, listWritten(), { deadline: Date.now() + waitMs, signal });
  await pause(SETTLE_MS, signal);
  const differences = await verifySteps(context, finished, problems);
  await reportMissingPods(context, listWritten(), rules);
  return { written, problems, differences, writes: listWrites() };
}

/** Webhooks, admission policies and API services return last, because they refuse requests until their pods run. */
function createsInterceptor({ action, change }: Step): boolean {
  return (
    action === 'create' &&
    /^(admissionregistration|apiregistration)\.k8s\.io\//.test(getStringAtPath(change.before, 'apiVersion'))
  );
}

/** In a new namespace, controllers must first create the default ServiceAccount and count the quota. */
function isTemporary(error: RevertError): boolean {
  return (
    error.code === 'revert.waiting' ||
    hasStatus(error, 429, 500, 503, 504) ||
    (hasStatus(error, 403) && /serviceaccount .* not found|status unknown for quota/.test(error.message))
  );
}

function describeFailure(error: RevertError): string {
  if (!(error instanceof KubeStatusError)) return error.message;
  const webhookAdvice = /service "[^"]+" not found/.test(error.message)
    ? ' The webhook cannot answer without that Service. Restore the Service or delete the webhook, and run this command again.'
    : ' Run this command again when the pods of that webhook are ready. If it blocks its own pods, set its failurePolicy to Ignore until then.';
  const advice = error.message.includes('failed calling webhook') ? webhookAdvice : '';
  return `The API server refused it: ${error.message.replace(/\.?$/, '.')}${advice}`;
}
