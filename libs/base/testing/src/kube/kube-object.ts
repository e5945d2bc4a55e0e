/** An application: a deployment and its related objects. */
export interface App {
  readonly namespace: string;
  readonly name: string;
  readonly seed: number;
  readonly replicas: number;
  /** Increases with each rollout, and determines the current replica set and image. */
  revision: number;
}

/**
 * The state of a generated object. Its value is rendered from these fields on every write, so even a cluster
 * of several gigabytes needs little memory.
 */
export interface KubeObject {
  readonly kind: Kind;
  /** Its key in etcd. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  /** Determines all parts of the object that never change. */
  readonly seed: number;
  /** Seconds since 1970. */
  readonly created: number;
  /** The application that the object belongs to. */
  readonly app: App;
  /** The rollout that created the object. This matters for pods, replica sets and jobs. */
  readonly revision: number;
  /** The number of updates, and the time of the latest one. */
  changes: number;
  changedAt: number;
}

export type Kind =
  | 'pod'
  | 'node'
  | 'nodeLease'
  | 'leaderLease'
  | 'secret'
  | 'configMap'
  | 'event'
  | 'deployment'
  | 'replicaSet'
  | 'service'
  | 'endpointSlice'
  | 'serviceAccount'
  | 'roleBinding'
  | 'job'
  | 'customResourceDefinition'
  | 'customResource';
