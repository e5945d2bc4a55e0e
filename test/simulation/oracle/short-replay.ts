import { type HistoryEvent } from '../events.ts';
import { type World } from '../world.ts';
import { StoreFacts } from './store-facts.ts';

const WRITES = 60;
/** The replay limit grows with the database, and the follower needs time to store the changes and the snapshot. */
const MAX_REPLAYED_REVISIONS = 45;

/** Without any scheduled backup, a healthy follower keeps the replay short, and retention keeps the snapshots for that. */
export async function expectShortReplay(
  world: World,
  apply: (event: HistoryEvent) => Promise<void>,
): Promise<void> {
  const readFacts = (): StoreFacts => new StoreFacts(world, world.stores.primary);
  if (readFacts().hasForeignBackup || readFacts().hasDataLoss) return;
  const start = world.etcd.disk.state.revision;
  await apply({ type: 'write', count: WRITES, everySeconds: 4, seed: 2 });
  await apply({ type: 'forget', store: 'primary', last: 1, inBackground: false });
  const { era } = world.etcd.period;
  const revisions = readFacts()
    .livePieces.filter(
      (piece) => piece.kind === 'snapshot' && piece.era === era && piece.state.revision > start,
    )
    .map(({ state }) => state.revision);
  const ends = [start, ...revisions.sort((a, b) => a - b), world.etcd.disk.state.revision];
  if (ends.some((revision, index) => revision - (ends[index - 1] ?? revision) > MAX_REPLAYED_REVISIONS))
    world.report('a restore replays too much of the change log', `the base snapshots are ${ends.join(', ')}`);
}
