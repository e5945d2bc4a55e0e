import { type App, type Kind, type KubeObject } from './kube-object.ts';
import { type Random, createRandom } from './random.ts';
import { generatePodTemplateHash } from './values/common.ts';
import { EPOCH, PARTS, STAGES, TEAMS } from './vocabulary.ts';

/** Object counts at scale 1. */
const APPS = 2000;
const NODES = 80;
const LEADERS = 4;
const DEFINITIONS = 100;
const EVENTS_PER_MINUTE = 58;
const OLD_REPLICA_SETS = 5;

/** Events live for one hour. The events of each minute share one etcd lease. */
export const EVENT_TTL_SECONDS = 3600;

/** Events of one minute, and the etcd lease that they are attached to. */
export interface EventGroup {
  readonly lease: bigint;
  readonly events: readonly KubeObject[];
}

/** The state of a simulated cluster. `simulateHourOfKubeActivity` advances it. */
export interface KubeState {
  readonly seed: number;
  readonly scale: number;
  readonly encryptSecrets: boolean;
  readonly random: Random;
  readonly apps: readonly App[];
  readonly nodes: readonly KubeObject[];
  readonly nodeLeases: readonly KubeObject[];
  readonly leaderLeases: readonly KubeObject[];
  readonly pods: Map<App, KubeObject[]>;
  readonly replicaSets: Map<App, KubeObject[]>;
  readonly deployments: Map<App, KubeObject>;
  readonly endpointSlices: Map<App, KubeObject[]>;
  readonly customResources: readonly KubeObject[];
  readonly secrets: readonly KubeObject[];
  /** Objects that never change after they are created. */
  readonly others: readonly KubeObject[];
  /** Oldest first. */
  readonly eventGroups: EventGroup[];
  /** Seconds since 1970. */
  clock: number;
  /** Hours of churn so far. */
  hours: number;
  /** The etcd revision at the end of the previous five-minute period. The next compaction goes up to it. */
  lastRevision: bigint;
}

/** Generates the initial state of a cluster. Scale 1 is about 65,000 objects and a 400 MB database. */
export function createKubeState(seed: number, scale: number, encryptSecrets: boolean): KubeState {
  const random = createRandom(seed);
  const scaledCount = (atScaleOne: number, minimum: number): number =>
    Math.max(minimum, Math.round(atScaleOne * scale));
  const clockStartSeconds = EPOCH;
  const apps = Array.from({ length: scaledCount(APPS, 2) }, (_, index) => newApp(index, random));
  const makeObject = (
    kind: Kind,
    key: string,
    namespace: string,
    name: string,
    app: App,
    deploymentRevision = 0,
  ): KubeObject => {
    const createdAtSeconds = clockStartSeconds - random.between(3600, 90 * 86_400);
    const objectSeed = random.uint32() >>> 1;
    return {
      kind,
      key,
      namespace,
      name,
      app,
      revision: deploymentRevision,
      seed: objectSeed,
      created: createdAtSeconds,
      changes: 0,
      changedAt: createdAtSeconds,
    };
  };
  const placeholderApp = apps[0]!;
  const nodeNames = Array.from({ length: scaledCount(NODES, 3) }, (_, index) => `node-${index + 1}`);
  const leaderLeaseNames = [
    'kube-scheduler',
    'kube-controller-manager',
    'cloud-controller-manager',
    'cluster-autoscaler',
  ];
  const objectsPerApp = apps.map((app) => createAppObjects(app, makeObject));
  const state: KubeState = {
    seed,
    scale,
    encryptSecrets,
    random,
    apps,
    nodes: nodeNames.map((name) => makeObject('node', `/registry/minions/${name}`, '', name, placeholderApp)),
    nodeLeases: nodeNames.map((name) =>
      makeObject(
        'nodeLease',
        `/registry/leases/kube-node-lease/${name}`,
        'kube-node-lease',
        name,
        placeholderApp,
      ),
    ),
    leaderLeases: Array.from({ length: scaledCount(LEADERS, 1) }, (_, index) => {
      const name = `${leaderLeaseNames[index % leaderLeaseNames.length]!}${index < leaderLeaseNames.length ? '' : `-${index}`}`;
      return makeObject(
        'leaderLease',
        `/registry/leases/kube-system/${name}`,
        'kube-system',
        name,
        placeholderApp,
      );
    }),
    pods: new Map(objectsPerApp.map(({ app, pods }) => [app, pods])),
    replicaSets: new Map(objectsPerApp.map(({ app, replicaSets }) => [app, replicaSets])),
    deployments: new Map(objectsPerApp.map(({ app, deployment }) => [app, deployment])),
    endpointSlices: new Map(objectsPerApp.map(({ app, endpointSlices }) => [app, endpointSlices])),
    customResources: objectsPerApp.flatMap(({ customResources }) => customResources),
    secrets: objectsPerApp.flatMap(({ secrets }) => secrets),
    others: [
      ...objectsPerApp.flatMap(({ others: unchangingObjects }) => unchangingObjects),
      ...Array.from({ length: scaledCount(DEFINITIONS, 2) }, (_, index) => {
        const name = `${PARTS[index % PARTS.length]!}s.${TEAMS[index % TEAMS.length]!}${index}.example.net`;
        const etcdKey = `/registry/apiextensions.k8s.io/customresourcedefinitions/${name}`;
        return makeObject('customResourceDefinition', etcdKey, '', name, placeholderApp);
      }),
    ],
    eventGroups: [],
    clock: clockStartSeconds,
    hours: 0,
    lastRevision: 0n,
  };
  for (let minutesAgo = 60; minutesAgo > 0; minutesAgo--)
    state.eventGroups.push(newEventGroup(state, clockStartSeconds - minutesAgo * 60));
  return state;
}

/** Generates the events of the minute that starts at `time`. */
export function newEventGroup(state: KubeState, time: number): EventGroup {
  const count = Math.max(1, Math.round(EVENTS_PER_MINUTE * state.scale));
  // The server would derive lease IDs from its clock. These use the simulated clock, so that they are
  // reproducible.
  const etcdLeaseId = 0x694d_0000_0000_0000n + BigInt(Math.floor(time / 60));
  const events = Array.from({ length: count }, () => {
    const app = state.random.pick(state.apps);
    const name = `${app.name}.${state.random.hex(16)}`;
    const createdAtSeconds = time + state.random.between(0, 59);
    return newObject(
      'event',
      `/registry/events/${app.namespace}/${name}`,
      app,
      name,
      createdAtSeconds,
      state,
    );
  });
  return { lease: etcdLeaseId, events };
}

/** Creates an object for an application. `created` is in seconds since 1970. */
export function newObject(
  kind: Kind,
  key: string,
  app: App,
  name: string,
  createdAtSeconds: number,
  state: KubeState,
): KubeObject {
  const seed = state.random.uint32() >>> 1;
  const { namespace, revision: deploymentRevision } = app;
  return {
    kind,
    key,
    namespace,
    name,
    app,
    revision: deploymentRevision,
    seed,
    created: createdAtSeconds,
    changes: 0,
    changedAt: createdAtSeconds,
  };
}

function newApp(index: number, random: Random): App {
  const team = random.pick(TEAMS);
  return {
    namespace: `${team}-${random.pick(STAGES)}`,
    name: `${team}-${random.pick(PARTS)}-${index}`,
    seed: random.uint32() >>> 1,
    replicas: random.pick([2, 3, 3, 4, 4, 6, 6]),
    revision: OLD_REPLICA_SETS + 1,
  };
}

type Make = (
  kind: Kind,
  key: string,
  namespace: string,
  name: string,
  app: App,
  deploymentRevision?: number,
) => KubeObject;

function createAppObjects(app: App, make: Make) {
  const makeNamespacedObject = (
    kind: Kind,
    resource: string,
    name: string,
    deploymentRevision = app.revision,
  ): KubeObject =>
    make(
      kind,
      `/registry/${resource}/${app.namespace}/${name}`,
      app.namespace,
      name,
      app,
      deploymentRevision,
    );
  const { name } = app;
  const currentReplicaSetName = `${name}-${generatePodTemplateHash(app, app.revision)}`;
  return {
    app,
    deployment: makeNamespacedObject('deployment', 'deployments', name),
    pods: Array.from({ length: app.replicas }, (_, index) =>
      makeNamespacedObject('pod', 'pods', `${currentReplicaSetName}-${generatePodNameSuffix(app, index)}`),
    ),
    replicaSets: Array.from({ length: OLD_REPLICA_SETS + 1 }, (_, index) =>
      makeNamespacedObject(
        'replicaSet',
        'replicasets',
        `${name}-${generatePodTemplateHash(app, index + 1)}`,
        index + 1,
      ),
    ),
    endpointSlices: ['', '-internal'].map((nameSuffix) =>
      makeNamespacedObject(
        'endpointSlice',
        'endpointslices',
        `${name}${nameSuffix}-${generatePodNameSuffix(app, 99)}`,
      ),
    ),
    customResources: ['public', 'internal', 'canary', 'admin'].map((nameSuffix) =>
      makeNamespacedObject('customResource', 'networking.example.net/routes', `${name}-${nameSuffix}`),
    ),
    secrets: ['tls', 'database', 'registry', 'settings'].map((nameSuffix) =>
      makeNamespacedObject('secret', 'secrets', `${name}-${nameSuffix}`),
    ),
    others: [
      ...['config', 'proxy', 'alerts', 'dashboard'].map((nameSuffix) =>
        makeNamespacedObject('configMap', 'configmaps', `${name}-${nameSuffix}`),
      ),
      ...['', '-internal'].map((nameSuffix) =>
        makeNamespacedObject('service', 'services/specs', `${name}${nameSuffix}`),
      ),
      ...['', '-reader'].map((nameSuffix) =>
        makeNamespacedObject('roleBinding', 'rolebindings', `${name}${nameSuffix}`),
      ),
      makeNamespacedObject('serviceAccount', 'serviceaccounts', name),
      makeNamespacedObject('job', 'jobs', `${name}-nightly-${29_000_000 + (app.seed % 1000)}`),
    ],
  };
}

export function generatePodNameSuffix(app: App, index: number): string {
  return createRandom(app.seed ^ (app.revision * 65_537) ^ (index * 257)).suffix(5);
}
