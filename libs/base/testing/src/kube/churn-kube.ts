import { type EtcdClient } from '../etcd/etcd-client.ts';
import { BulkWriter } from './bulk-writer.ts';
import { putKubeObject } from './fill-kube.ts';
import { type App, type KubeObject } from './kube-object.ts';
import {
  EVENT_TTL_SECONDS,
  type KubeState,
  newEventGroup,
  newObject,
  generatePodNameSuffix,
} from './kube-state.ts';
import { generatePodTemplateHash } from './values/common.ts';

const SLICE_SECONDS = 300;
/** Nodes renew their leases every ten seconds. Each tick renews a fifth of them. */
const TICK_SECONDS = 2;
const NODE_RENEWAL_TICKS = 5;

/** Rates per hour at scale 1. They are spread evenly over the hour. */
const LEADER_RENEWALS = 7200;
const POD_UPDATES = 1800;
const RESOURCE_UPDATES = 400;
const SECRET_RENEWALS = 60;
const ENDPOINT_UPDATES = 300;
const ROLLOUTS = 6;
/** Pod updates concentrate on a few unhealthy pods: one in this many. */
const UNHEALTHY_POD_RATIO = 25;

export interface ChurnReport {
  /** Counted from 1. */
  readonly hour: number;
  /** The number of puts and deletes, excluding keys that are deleted with their lease. */
  readonly writes: number;
  /** The total size of the written keys and values. */
  readonly bytes: number;
  readonly compactions: number;
  /** The revision at the end of the hour. */
  readonly revision: bigint;
}

/**
 * Simulates one hour of cluster activity as fast as etcd allows. Leases are renewed, pods and nodes report
 * their status, events are created and expire, and deployments are rolled out. Every five minutes, history
 * older than five minutes is compacted. The same seed produces the same writes.
 */
export async function simulateHourOfKubeActivity(client: EtcdClient, state: KubeState): Promise<ChurnReport> {
  const writer = new BulkWriter(client);
  const timeSlicesPerHour = 3600 / SLICE_SECONDS;
  for (let timeSliceIndex = 0; timeSliceIndex < timeSlicesPerHour; timeSliceIndex++) {
    await simulateTimeSlice(client, writer, state, timeSliceIndex, timeSlicesPerHour);
    const revision = await writer.drain();
    // Compaction runs in the background, as it does for Kubernetes. Only the last one is awaited.
    await client.compact(state.lastRevision, timeSliceIndex === timeSlicesPerHour - 1);
    state.lastRevision = revision;
  }
  state.hours++;
  return {
    hour: state.hours,
    writes: writer.writes,
    bytes: writer.bytes,
    compactions: timeSlicesPerHour,
    revision: state.lastRevision,
  };
}

async function simulateTimeSlice(
  client: EtcdClient,
  writer: BulkWriter,
  state: KubeState,
  timeSliceIndex: number,
  timeSlicesPerHour: number,
): Promise<void> {
  const { pick } = state.random;
  const unhealthyPods = [...state.pods.values()].flat().filter((pod) => pod.seed % UNHEALTHY_POD_RATIO === 0);
  const hourlyRatesAndActions: readonly (readonly [perHour: number, act: () => Promise<void>])[] = [
    [LEADER_RENEWALS, () => updateObject(writer, state, pick(state.leaderLeases))],
    [POD_UPDATES, () => updateObject(writer, state, pick(unhealthyPods))],
    [RESOURCE_UPDATES, () => updateObject(writer, state, pick(state.customResources))],
    [SECRET_RENEWALS, () => updateObject(writer, state, pick(state.secrets))],
    [ENDPOINT_UPDATES, () => updateObject(writer, state, pick(state.endpointSlices.get(pick(state.apps))!))],
    [ROLLOUTS, () => simulateDeploymentRollout(writer, state, pick(state.apps))],
  ];
  const ticksPerSlice = SLICE_SECONDS / TICK_SECONDS;
  for (let tick = 0; tick < ticksPerSlice; tick++) {
    state.clock += TICK_SECONDS;
    for (const [index, nodeLease] of state.nodeLeases.entries()) {
      if (index % NODE_RENEWAL_TICKS === tick % NODE_RENEWAL_TICKS)
        await updateObject(writer, state, nodeLease);
    }
    if ((tick * TICK_SECONDS) % 60 === 0) await createAndExpireEvents(client, writer, state);
    for (const [runsPerHour, runActivity] of hourlyRatesAndActions) {
      const runsThisTick = shareForStep(
        runsPerHour * state.scale,
        timeSliceIndex * ticksPerSlice + tick,
        timeSlicesPerHour * ticksPerSlice,
      );
      for (let runIndex = 0; runIndex < runsThisTick; runIndex++) await runActivity();
    }
  }
  for (const node of state.nodes) await updateObject(writer, state, node);
}

/** Returns one step's share of `total`, rounded so that the shares of all steps add up to `total`. */
function shareForStep(total: number, step: number, parts: number): number {
  return Math.floor((total * (step + 1)) / parts) - Math.floor((total * step) / parts);
}

/** Creates this minute's events, and expires those from an hour ago by revoking their lease. */
async function createAndExpireEvents(
  client: EtcdClient,
  writer: BulkWriter,
  state: KubeState,
): Promise<void> {
  const newEventBatch = newEventGroup(state, state.clock);
  await client.grantLease(EVENT_TTL_SECONDS, newEventBatch.lease);
  for (const event of newEventBatch.events) await putKubeObject(writer, state, event, newEventBatch.lease);
  state.eventGroups.push(newEventBatch);
  const expiredEventGroup = state.eventGroups.shift();
  if (expiredEventGroup !== undefined) await client.revokeLease(expiredEventGroup.lease);
}

async function updateObject(writer: BulkWriter, state: KubeState, object: KubeObject): Promise<void> {
  object.changes++;
  object.changedAt = state.clock;
  await putKubeObject(writer, state, object);
}

/**
 * Simulates the rollout of a new image: a new replica set and pods replace the old ones, and related objects
 * are updated.
 */
async function simulateDeploymentRollout(writer: BulkWriter, state: KubeState, app: App): Promise<void> {
  const oldPods = state.pods.get(app)!;
  const replicaSets = state.replicaSets.get(app)!;
  app.revision++;
  const podTemplateHash = generatePodTemplateHash(app, app.revision);
  const name = `${app.name}-${podTemplateHash}`;
  const newReplicaSet = newObject(
    'replicaSet',
    `/registry/replicasets/${app.namespace}/${name}`,
    app,
    name,
    state.clock,
    state,
  );
  const newPods: KubeObject[] = [];
  for (let replicaIndex = 0; replicaIndex < app.replicas; replicaIndex++) {
    const podName = `${name}-${generatePodNameSuffix(app, replicaIndex)}`;
    const key = `/registry/pods/${app.namespace}/${podName}`;
    const pod = newObject('pod', key, app, podName, state.clock, state);
    // Scheduled, pulling, running but not ready, ready.
    for (let podStartupStep = 0; podStartupStep < 4; podStartupStep++)
      await putKubeObject(writer, state, pod);
    newPods.push(pod);
    await updateObject(writer, state, newReplicaSet);
    await updateObject(writer, state, state.deployments.get(app)!);
    await writer.delete(oldPods[replicaIndex]!.key);
    for (const endpointSlice of state.endpointSlices.get(app)!)
      await updateObject(writer, state, endpointSlice);
  }
  await writer.delete(replicaSets[0]!.key);
  state.replicaSets.set(app, [...replicaSets.slice(1), newReplicaSet]);
  state.pods.set(app, newPods);
}
