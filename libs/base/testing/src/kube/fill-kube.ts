import { type EtcdClient } from '../etcd/etcd-client.ts';
import { BulkWriter } from './bulk-writer.ts';
import { type KubeObject } from './kube-object.ts';
import { EVENT_TTL_SECONDS, type KubeState, createKubeState } from './kube-state.ts';
import { type Random } from './random.ts';
import { encryptAsKubernetes, renderObjectValue } from './render.ts';

/** The approximate database size at scale 1. */
const BYTES_AT_SCALE_1 = 400_000_000;

export interface FillKubeOptions {
  /** Scale 1 is about 65,000 objects in a 400 MB database. Default: derived from `targetBytes`, or 1. */
  readonly scale?: number;
  /** The approximate database size to produce, in bytes. */
  readonly targetBytes?: number;
  /** The same seed gives the same keys and values. Default: 1. */
  readonly seed?: number;
  /** Secrets are stored as Kubernetes stores them with an EncryptionConfiguration. Default: false. */
  readonly encryptSecrets?: boolean;
}

/**
 * Fills etcd with Kubernetes objects that have realistic keys, sizes and compressibility. Pass the result to
 * {@link simulateHourOfKubeActivity} to simulate activity.
 */
export async function fillEtcdWithKubeObjects(
  client: EtcdClient,
  options: FillKubeOptions = {},
): Promise<KubeState> {
  const { targetBytes = BYTES_AT_SCALE_1, seed = 1, encryptSecrets = false } = options;
  const state = createKubeState(seed, options.scale ?? targetBytes / BYTES_AT_SCALE_1, encryptSecrets);
  const writer = new BulkWriter(client);
  for (const object of shuffleInPlace(listNonEventObjects(state), state.random))
    await putKubeObject(writer, state, object);
  for (const { lease: leaseId, events } of state.eventGroups) {
    await client.grantLease(EVENT_TTL_SECONDS, leaseId);
    for (const event of events) await putKubeObject(writer, state, event, leaseId);
  }
  state.lastRevision = await writer.drain();
  return state;
}

/** Writes the current state of an object. */
export async function putKubeObject(
  writer: BulkWriter,
  state: KubeState,
  object: KubeObject,
  leaseId?: bigint,
): Promise<void> {
  const value = renderObjectValue(object, state.nodes.length);
  const maybeEncryptedValue =
    state.encryptSecrets && object.kind === 'secret' ? encryptAsKubernetes(object.key, value) : value;
  await writer.put(object.key, maybeEncryptedValue, leaseId);
}

/** Lists all objects except events, which are written separately with their leases. */
export function listNonEventObjects(state: KubeState): KubeObject[] {
  return [
    ...state.nodes,
    ...state.nodeLeases,
    ...state.leaderLeases,
    ...state.deployments.values(),
    ...[...state.pods.values()].flat(),
    ...[...state.replicaSets.values()].flat(),
    ...[...state.endpointSlices.values()].flat(),
    ...state.customResources,
    ...state.secrets,
    ...state.others,
  ];
}

/** Shuffles the objects, because in a real cluster the kinds are interleaved across revisions. */
function shuffleInPlace<T>(items: T[], random: Random): T[] {
  for (let index = items.length - 1; index > 0; index--) {
    const swapIndex = random.between(0, index);
    [items[index], items[swapIndex]] = [items[swapIndex]!, items[index]!];
  }
  return items;
}
