/* Adds to a history what operators do under a stored policy, and a wrong clock of the store. */
import { type HistoryEvent } from './events.ts';
import { type Random } from './runtime/random.ts';

const HOUR = 3600;
const DAY = 24 * HOUR;

const GENERATORS = {
  'policy set': [
    4,
    (random) => ({
      last: random.between(1, 3),
      daily: random.pick([0, 0, 2]),
      windowSeconds: random.pick([7 * DAY, 7 * DAY, DAY, HOUR]),
      intervalSeconds: random.pick([60, HOUR, DAY]),
      isDelegated: random.oneIn(3),
    }),
  ],
  'request backups': [
    3,
    (random) => ({ count: random.between(1, 7), keepSeconds: random.pick([7 * DAY, 7 * DAY, HOUR]) }),
  ],
  pin: [
    2,
    (random) => ({ fromNewest: random.between(0, 4), seconds: random.pick([HOUR, 2 * DAY, 30 * DAY]) }),
  ],
  maintain: [7, (random) => ({ store: random.pick(['primary', 'primary', 'copy']) })],
  replicate: [3, () => ({})],
  recover: [
    2,
    (random) => ({ fromNewest: random.between(0, 2), hasNewId: random.oneIn(2), hasBump: !random.oneIn(3) }),
  ],
  'move store': [1, () => ({})],
  'set store clock': [
    1,
    (random) => ({
      errorSeconds: random.pick([-8 * HOUR, -4 * 60, 4 * 60, 8 * HOUR]),
      forSeconds: random.pick([60, 10 * 60]),
      /** A folder has the clock of its host. */
      isShared: random.oneIn(2),
    }),
  ],
} as const satisfies Record<string, readonly [number, (random: Random) => object]>;

type Generators = typeof GENERATORS;
export type OperatorEventOf<Type extends keyof Generators> = { readonly type: Type } & Readonly<
  ReturnType<Generators[Type][1]>
>;
export type OperatorEvent = { [Type in keyof Generators]: OperatorEventOf<Type> }[keyof Generators];

/** The history begins with a policy. The options of `forget` and `prune` overrule it, so scheduled maintenance takes their place. */
export function addOperatorEvents(random: Random, events: readonly HistoryEvent[]): HistoryEvent[] {
  const create = (type: keyof Generators): OperatorEvent =>
    ({ type, ...GENERATORS[type][1](random) }) as OperatorEvent;
  const urn = (Object.keys(GENERATORS) as (keyof Generators)[]).flatMap((type) =>
    Array<keyof Generators>(GENERATORS[type][0] * (type === 'maintain' ? 1 : random.pick([0, 1, 1, 2]))).fill(
      type,
    ),
  );
  return [
    create('policy set'),
    ...events.flatMap((event): HistoryEvent[] => [
      event.type === 'forget' || event.type === 'prune' ? { type: 'maintain', store: event.store } : event,
      ...(random.oneIn(3) ? [create(random.pick(urn))] : []),
    ]),
    { type: 'suspend all hosts', seconds: random.pick([0, 3 * DAY]) },
    create('maintain'),
  ];
}
