import { readApiCa } from '../../api/read-api-ca.ts';
import { type KubeObject } from '../../kube/kube-object.ts';
import { type Job, buildObjectPath, type Pod } from '../../kube/workloads.ts';
import { GROUP } from '../../resources/api-group.ts';
import {
  API_CA_ENTRY,
  buildJob,
  buildOwnedMetadata,
  type JobDescription,
  buildJobName,
  RUN_LABEL,
} from '../job-manifest.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { forceDeleteIfStuckTerminating } from './end-pods.ts';
import { doneResult, type StepContext, type StepResult, waitingResult } from './step.ts';

const EXPIRES_AT = `${GROUP}/expires-at`;
/**
 * A download ticket is renewed this long before it expires, because the kubelet takes a minute or two to update a
 * mounted Secret.
 */
const RENEW_BEFORE_MS = 5 * 60_000;

/**
 * Creates a Job unless it exists, and reports its state.
 *
 * @throws RestoreFailure with the Job's own error if it has failed
 */
export async function createOrCheckJob(
  context: StepContext,
  description: JobDescription,
): Promise<StepResult> {
  const { kube, namespace } = context;
  const name = buildJobName(context, description.suffix);
  const job = await kube.find<Job>(buildObjectPath('Job', namespace, name));
  if (job?.metadata.deletionTimestamp !== undefined)
    return waitingResult(`The Job ${name} is being replaced.`);
  const endCondition = job?.status?.conditions?.find(
    ({ type, status }) => status === 'True' && (type === 'Complete' || type === 'Failed'),
  );
  // The Job is created before the Secret with its download ticket, because `removeJobsAndTicketSecrets` finds a ticket only through its
  // Job. The pod waits for the Secret.
  if (job === undefined) await kube.create(buildObjectPath('Job', namespace), buildJob(context, description));
  if (endCondition === undefined) await createOrRenewTicketSecret(context, name, description.download);
  if (job === undefined) return waitingResult(`The Job ${name} is starting.`);
  const { items: jobPods } = await kube.list<Pod>(
    buildObjectPath('Pod', namespace),
    `batch.kubernetes.io/controller-uid=${job.metadata.uid!}`,
  );
  const podStatusText = describePodStatus(
    jobPods
      .toSorted((a, b) => a.metadata.creationTimestamp!.localeCompare(b.metadata.creationTimestamp!))
      .at(-1),
  );
  if (endCondition === undefined && jobPods.length === 0)
    return waitingResult(`The Job ${name} has no pod yet. Its events show why.`);
  if (endCondition === undefined) return waitingResult(`The Job ${name} is running. ${podStatusText}`.trim());
  if (endCondition.type === 'Complete') return doneResult(podStatusText);
  throw new RestoreFailure(
    'restore-run.job-failed',
    `The Job ${name} failed. ${podStatusText || (endCondition.message ?? '')}`,
  );
}

/** The ticket is in a Secret, because more users can read Jobs than may read etcd's data. */
async function createOrRenewTicketSecret(
  { config, kube, api, namespace, run, status }: StepContext,
  name: string,
  download: JobDescription['download'],
): Promise<void> {
  if (download === undefined) return;
  const path = buildObjectPath('Secret', namespace, name);
  const existingSecret = await kube.find<KubeObject>(path);
  if (Date.parse(existingSecret?.metadata.annotations?.[EXPIRES_AT] ?? '') > Date.now() + RENEW_BEFORE_MS)
    return;
  const { snapshot, ...ticketRequest } = download;
  const { ticket, expiresAt } = await api.issueTicket(snapshot, {
    ...ticketRequest,
    purpose: `RestoreRun ${namespace}/${run.metadata.name}, plan ${status.approval!.plan}`,
    approvedBy: status.approval!.by,
  });
  const secret = {
    metadata: { ...buildOwnedMetadata(run, name), annotations: { [EXPIRES_AT]: expiresAt } },
    stringData: { ticket, [API_CA_ENTRY]: await readApiCa(config) },
  };
  await (existingSecret === undefined
    ? kube.create(buildObjectPath('Secret', namespace), secret)
    : kube.replace(path, secret));
}

/** Returns the pod's result or error, or why it does not run. */
function describePodStatus(pod: Pod | undefined): string {
  const { waiting: waitingState, terminated } = pod?.status?.containerStatuses?.[0]?.state ?? {};
  const unscheduledCondition = pod?.status?.conditions?.find(
    ({ type, status }) => type === 'PodScheduled' && status === 'False',
  );
  const terminationMessage =
    terminated?.message ?? (terminated?.exitCode === 0 ? undefined : terminated?.reason);
  return (
    pod?.status?.message ??
    terminationMessage ??
    waitingState?.message ??
    unscheduledCondition?.message ??
    ''
  ).trim();
}

/**
 * Deletes the run's Jobs and their tickets. The step finishes only when the Jobs' pods are gone and can no longer write
 * data or mount volumes.
 */
export async function removeJobsAndTicketSecrets({
  kube,
  namespace,
  run,
  plan,
}: StepContext): Promise<StepResult> {
  const selector = `${RUN_LABEL}=${run.metadata.uid!}`;
  const jobs = (await kube.list<Job>(buildObjectPath('Job', namespace), selector)).items;
  for (const { metadata } of jobs) {
    await kube.removeIfPresent(buildObjectPath('Secret', namespace, metadata.name));
    if (metadata.deletionTimestamp === undefined)
      await kube.removeIfPresent(buildObjectPath('Job', namespace, metadata.name), {
        propagationPolicy: 'Foreground',
      });
  }
  const pods = (await kube.list<Pod>(buildObjectPath('Pod', namespace), selector)).items;
  // The pods of a tenant restore are never force-deleted, because one that survived on a lost node could still write keys.
  if (plan.destination.tenant === undefined)
    for (const pod of pods) await forceDeleteIfStuckTerminating(kube, pod);
  const [remainingPodOrJob] = [...pods, ...jobs];
  return remainingPodOrJob === undefined
    ? doneResult('The Jobs are deleted.')
    : waitingResult(`Waiting until ${remainingPodOrJob.metadata.name} is deleted.`);
}
