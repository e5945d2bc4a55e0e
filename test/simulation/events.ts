/* The events of a history. Each is meaningful in any state, so that a failing history can be shrunk by leaving events out. */
import { Random } from './runtime/random.ts';
import { type OperatorEvent } from './operator-events.ts';

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const FIRST_SLOW_BACKUP_SEED = 1_000_000_000;

const follower = (random: Random): number => random.pick([0, 0, 0, 1]);
const store = (random: Random): 'primary' | 'copy' => random.pick(['primary', 'primary', 'primary', 'copy']);
/** A command in the background runs against a slow store, while the next events happen. */
const inBackground = (random: Random): boolean => random.oneIn(5);
/** Chooses an earlier state of etcd by the number of operations since then. */
const stepsBack = (random: Random): number => random.between(0, random.pick([3, 10, 40]));
const clockErrorSeconds = (random: Random): number =>
  random.pick([-2 * HOUR, -4 * MINUTE, -20, 0, 20, 4 * MINUTE, 2 * HOUR]);

/** The weight of each type of event, and a function that chooses its details. */
const GENERATORS = {
  write: [
    30,
    (random) => ({
      count: random.between(1, 6),
      everySeconds: random.pick([0.2, 2, 4, 15]),
      seed: random.between(0, 9999),
    }),
  ],
  'renew Kubernetes leases': [4, (random) => ({ count: random.between(2, 8) })],
  compact: [7, (random) => ({ keep: random.pick([0, 0, 1, 3, 8]) })],
  wait: [18, (random) => ({ seconds: random.pick([5, 15, 15, 70, 70, 70, 7 * MINUTE, 25 * MINUTE]) })],
  'suspend all hosts': [
    3,
    (random) => ({ seconds: random.pick([2 * HOUR, 2 * HOUR, DAY, 3 * DAY, 8 * DAY]) }),
  ],
  'restart etcd': [2, (random) => ({ downSeconds: random.pick([3, 20, 2 * MINUTE]) })],
  'roll back': [
    6,
    (random) => ({
      stepsBack: stepsBack(random),
      from: random.pick([
        'disk',
        'disk',
        'snapshot',
        'snapshot with new id',
        'snapshot with bump',
        'snapshot with new id and bump',
      ]),
      downSeconds: random.pick([1, 5, 20, 2 * MINUTE]),
    }),
  ],
  'lose all data': [1.5, (random) => ({ downSeconds: random.pick([1, 5, 2 * MINUTE]) })],
  'save machine': [2, () => ({})],
  'revert machine': [2, (random) => ({ correctClockAfterSeconds: random.pick([0, 0, 30, HOUR]) })],
  'start follower': [
    7,
    (random) => ({ follower: random.pick([0, 0, 1]), intervalSeconds: random.pick([10, 10, 60]) }),
  ],
  'stop follower': [1.5, (random) => ({ follower: follower(random) })],
  'kill follower': [2, (random) => ({ follower: follower(random) })],
  'pause follower': [4, (random) => ({ follower: follower(random) })],
  'cut follower from etcd': [2, (random) => ({ follower: follower(random) })],
  'resume followers': [6, () => ({})],
  'set follower clock': [
    1.5,
    (random) => ({ follower: follower(random), errorSeconds: clockErrorSeconds(random) }),
  ],
  'set backup clock': [1, (random) => ({ errorSeconds: clockErrorSeconds(random) })],
  'store outage': [3, (random) => ({ seconds: random.pick([20, 90, 10 * MINUTE]) })],
  damage: [
    4,
    (random) => ({
      store: store(random),
      object: random.pick(['followed', 'followed', 'followed', 'followed', 'chunks', 'tables', 'snapshots']),
      fromNewest: random.between(0, 5),
      how: random.pick(['lose', 'lose', 'flip early byte', 'flip late byte', 'flip late byte', 'truncate']),
    }),
  ],
  backup: [
    12,
    (random) => ({
      incremental: random.oneIn(3),
      verifyChangeLog: random.oneIn(2),
      inBackground: inBackground(random),
    }),
  ],
  'confirm a new cluster': [0.7, () => ({})],
  'backup of another cluster': [1, () => ({})],
  import: [
    3,
    (random) => ({
      stepsBack: stepsBack(random),
      file: random.pick(['dated', 'dated', 'dated', 'undated', 'of another cluster']),
    }),
  ],
  forget: [
    2.5,
    (random) => ({ store: store(random), last: random.between(1, 3), inBackground: inBackground(random) }),
  ],
  prune: [
    4,
    (random) => ({
      store: store(random),
      keepSeconds: random.pick([7 * DAY, 7 * DAY, DAY, HOUR]),
      inBackground: inBackground(random),
    }),
  ],
  copy: [4, (random) => ({ reencrypt: random.oneIn(4), inBackground: inBackground(random) })],
  'keys rotate': [1.5, () => ({})],
  check: [3, (random) => ({ store: store(random), readData: random.oneIn(2) })],
  repair: [2.5, (random) => ({ fromCopy: !random.oneIn(3) })],
  'kill commands': [1, () => ({})],
  'compare with model': [
    5,
    (random) => ({
      store: random.pick(['primary', 'primary', 'primary', 'copy', 'reencrypted']),
      seed: random.between(0, 9999),
    }),
  ],
} as const satisfies Record<string, readonly [number, (random: Random) => object]>;

type Generators = typeof GENERATORS;
export type EventOf<Type extends keyof Generators> = { readonly type: Type } & Readonly<
  ReturnType<Generators[Type][1]>
>;
export type HistoryEvent = { [Type in keyof Generators]: EventOf<Type> }[keyof Generators] | OperatorEvent;

const ALWAYS_ENABLED: ReadonlySet<string> = new Set([
  'write',
  'wait',
  'backup',
  'resume followers',
  'compare with model',
]);

/**
 * Generates a history. Each history leaves out a random half of the event types and stresses a few others (swarm testing), which
 * reaches rare combinations far sooner than one fixed distribution.
 */
export function generateHistory(seed: number, length: number): HistoryEvent[] {
  const random = new Random(`history ${seed}`);
  const create = (type: keyof Generators): HistoryEvent => createEvent(type, random);
  const urn = (Object.keys(GENERATORS) as (keyof Generators)[]).flatMap((type) => {
    const factor = ALWAYS_ENABLED.has(type) ? 1 : random.pick([0, 0, 0, 1, 1, 2, 4]);
    return Array.from({ length: Math.round(10 * GENERATORS[type][0] * factor) }, () => type);
  });
  const events: HistoryEvent[] = random.oneIn(6) ? [] : [create('write')];
  if (!random.oneIn(6))
    events.push({ type: 'start follower', follower: 0, intervalSeconds: random.pick([10, 60]) });
  while (events.length < length) events.push(create(random.pick(urn)));
  const episodes = new Random(`episode ${seed}`);
  const episode = episodes.oneIn(8)
    ? generateUnseenRollback(episodes)
    : seed >= FIRST_SLOW_BACKUP_SEED && episodes.oneIn(8)
      ? generateRollbackDuringBackup(episodes)
      : undefined;
  if (episode === undefined) return events;
  return events.toSpliced(
    episodes.between(2, Math.max(2, length - episode.length)),
    episode.length,
    ...episode,
  );
}

function createEvent<Type extends keyof Generators>(
  type: Type,
  random: Random,
): EventOf<Type> & HistoryEvent {
  return { type, ...GENERATORS[type][1](random) } as EventOf<Type> & HistoryEvent;
}

/** Generates a rollback that undoes a backup while a follower is disconnected. Independent events have this order in fewer than 1 of 1,000 histories. */
function generateUnseenRollback(random: Random): HistoryEvent[] {
  const write = createEvent('write', random);
  // A paused follower still receives the writes in its socket's buffer, unless etcd has closed the connection.
  const disconnection: HistoryEvent[] = random.oneIn(2)
    ? [{ type: 'cut follower from etcd', follower: 0 }]
    : [{ type: 'pause follower', follower: 0 }, createEvent('restart etcd', random)];
  return [
    ...disconnection,
    write,
    createEvent('backup', random),
    { ...createEvent('roll back', random), stepsBack: random.between(1, write.count + 1) },
    { type: 'resume followers' },
    createEvent('write', random),
    createEvent('wait', random),
    { ...createEvent('compare with model', random), store: 'primary' },
  ];
}

/** Generates a rollback or a data loss that a follower or a second backup stores before a slow backup has finished. */
function generateRollbackDuringBackup(random: Random): HistoryEvent[] {
  return [
    { ...createEvent('backup', random), inBackground: true },
    { ...createEvent(random.pick(['lose all data', 'roll back']), random), downSeconds: random.pick([1, 5]) },
    random.oneIn(2)
      ? { ...createEvent('backup', random), inBackground: false }
      : { type: 'wait', seconds: 5 },
    ...(random.oneIn(2) ? [createEvent('write', random)] : []),
    { type: 'wait', seconds: 70 },
    { ...createEvent('compare with model', random), store: 'primary' },
  ];
}

export function describeEvent({ type, ...details }: HistoryEvent): string {
  const values = Object.entries(details).filter(([, value]) => value !== false);
  return values.length === 0
    ? type
    : `${type} (${values.map(([name, value]) => `${name}: ${String(value)}`).join(', ')})`;
}
