import { JobsError } from '../errors.ts';

const DEFAULT_PREFIX = 'etcd-kloset';

/**
 * Puts the prefix in braces, which makes it a Redis Cluster hash tag. All keys then share one slot, and a
 * script can access several queues. BullMQ receives the result as `prefix`.
 */
export function bracedPrefix(prefix: string = DEFAULT_PREFIX): string {
  const barePrefix = /^\{(.*)\}$/.exec(prefix)?.[1] ?? prefix;
  if (!/^[A-Za-z0-9._-]{1,60}$/.test(barePrefix)) {
    throw new JobsError('redis.bad-url', `The prefix ${JSON.stringify(prefix)} of Redis keys is not valid.`, {
      advice: 'Use letters, digits, dots, dashes and underscores only.',
    });
  }
  return `{${barePrefix}}`;
}

/** All Redis keys other than BullMQ's, in one table to prevent collisions. `prefix` must be in braces. */
export const keys = {
  events: (prefix: string) => `${prefix}:events`,
  emitted: (prefix: string, id: string) => `${prefix}:emitted:${id}`,
  request: (prefix: string, request: string) => `${prefix}:request:${request}`,
  followerRequest: (prefix: string, request: string) => `${prefix}:follower-request:${request}`,
  idempotency: (prefix: string, key: string) => `${prefix}:idempotency:${key}`,
  /** Marks a browser session that was signed out before it expired. */
  endedSession: (prefix: string, id: string) => `${prefix}:ended-session:${id}`,
  /** The encrypted logout URL of the provider for one session. */
  signOut: (prefix: string, id: string) => `${prefix}:sign-out:${id}`,
  registry: (prefix: string) => `${prefix}:registry`,
  /** Which replica of the API holds the tunnel of a join job. */
  tunnel: (prefix: string, id: string) => `${prefix}:tunnel:${id}`,
  /** Since when other hosts have asked for the name of a joined cluster whose own jobs are silent. */
  joinTakeover: (prefix: string, cluster: string) => `${prefix}:join-takeover:${cluster}`,
  schedule: (prefix: string, name: string) => `${prefix}:schedule:${name}`,
  /** The webhooks that have a queue, scored by when they were last seen in a configuration. */
  webhooks: (prefix: string) => `${prefix}:webhook-names`,
  /** How far the event stream has been forwarded to each webhook. */
  routePositions: (prefix: string) => `${prefix}:route-positions`,
  /** Exists while a replica of the API forwards events. */
  routeOwner: (prefix: string, owner: string) => `${prefix}:route-owner:${owner}`,
  webhookState: (prefix: string, webhook: string, part: string) =>
    `${prefix}:webhook-state:${webhook}:${part}`,
  /** The open problems, and what has been reported to each notification channel. */
  notifierState: (prefix: string) => `${prefix}:problems:state`,
  /** Set if a replica has restored the notifier's state after a loss of data, until the notifying replica reports that loss. */
  unreportedLoss: (prefix: string) => `${prefix}:problems:unreported-loss`,
  /** Held by the API replica that notifies the channels. */
  notifierLease: (prefix: string) => `${prefix}:problems:notifier`,
  /** The problems that other components have reported, by their source. */
  problemReports: (prefix: string) => `${prefix}:problems:reports`,
  lagging: (prefix: string, from: string, to: string) => `${prefix}:lagging:${from}/${to}`,
  running: (prefix: string, store: string, cluster: string) => `${prefix}:running:${store}/${cluster}`,
  /** Held while a request is assigned to a backup of the cluster. */
  dispatching: (prefix: string, store: string, cluster: string) =>
    `${prefix}:dispatching:${store}/${cluster}`,
  /** The results of the latest maintenance runs, drills and backups of a store. */
  kept: (prefix: string, store: string) => `${prefix}:kept:${store}`,
  /** The prefix of the keys that say when a task is next examined for each cluster, and how far its round is. */
  task: (prefix: string, store: string, task: string) => `${prefix}:task:${store}:${task}`,
  /** The live followers and the clusters assigned to each. */
  followers: (prefix: string) => `${prefix}:followers`,
  /** The key epochs that the running services have, scored by when each report expires. */
  heldKeys: (prefix: string) => `${prefix}:held-keys`,
  /** The daily size history of a store. */
  sizes: (prefix: string, store: string) => `${prefix}:sizes:${store}`,
  /** Snapshots that retention removed from a store. Replication does not copy them there again. */
  forgotten: (prefix: string, store: string) => `${prefix}:forgotten:${store}`,
  /** Exists while a store rejects writes for lack of space. */
  fullStore: (prefix: string, store: string) => `${prefix}:full:${store}`,
  /** Written to find out whether Redis accepts writes. */
  writeProbe: (prefix: string) => `${prefix}:write-probe`,
  arrivals: (prefix: string, store: string) => `${prefix}:arrivals:${store}`,
  cancel: (prefix: string, backup: string) => `${prefix}:cancel:${backup}`,
  staging: (prefix: string, ...rest: readonly string[]) => [`${prefix}:staging`, ...rest].join(':'),
} as const;
