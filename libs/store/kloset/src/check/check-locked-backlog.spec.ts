/* A lock keeps objects that prune would have deleted. The daily checks must not pay for them, and must still find damage. */
import { newIndexId } from '../format/change-log-names.ts';
import { changeLogObjectName, markerName } from '../format/object-names.ts';
import { hourToMs, StoreToPrune } from '../prune/testing/store-to-prune.ts';
import { checkStore } from './check-store.ts';
import { type CheckOptions } from './check-types.ts';
import { sampleRows } from './testing/plain-rows.ts';
import { putSnapshot } from './testing/put-snapshot.ts';

const PERIOD_DAYS = 5;
const PERIOD = { allWithinMs: PERIOD_DAYS * 86_400_000 };

let store: StoreToPrune;
let singles: string[];
let markers: string[];
let day: number;

beforeEach(async () => {
  store = await StoreToPrune.create({ lockDays: 30 });
  const { cluster } = store;
  const ids: string[] = [];
  for (let hour = 0; hour < 25; hour++) {
    const parts = { cluster: 'prod', chunks: [sampleRows(2, 3)], time: store.at(hour).clock.now };
    ids.push((await putSnapshot(cluster, parts)).summary.id);
  }
  await store.forget(...ids.slice(0, -1));
  markers = ids.slice(0, -1).map((id) => markerName(cluster.id, 'forgotten', id));
  singles = [];
  for (let step = 0; step < 24; step++)
    singles.push(changeLogObjectName(cluster.id, await store.at(25 + step / 8).follow()));
  await store.at(48).prune();
  day = 2;
});

/** @returns the names of the damaged objects */
async function checkNextDay(reads: CheckOptions['reads'] = PERIOD): Promise<string[]> {
  const now = store.at(24 * ++day).clock.now;
  const { ring, id } = store.cluster;
  const { problems } = await checkStore(store, { ring, cluster: id, reads, report: true, now: () => now });
  return problems.map(({ object }) => object);
}

describe('the partial checks of one period', () => {
  it('read each marker once and no original of a merged segment, with one listing of the change log a day', async () => {
    const superseded = changeLogObjectName(
      store.cluster.id,
      newIndexId({ fromMs: hourToMs(25), untilMs: hourToMs(26) }),
    );
    await store.storage.put(superseded, Buffer.of(0));
    store.storage.requests.length = 0;
    for (let run = 1; run < PERIOD_DAYS; run++) expect(await checkNextDay()).toEqual([]);
    const count = (request: string): number =>
      store.storage.requests.filter((each) => each === request).length;
    expect(markers.map((name) => count(`get ${name}`))).toEqual(markers.map(() => 1));
    expect([...singles, superseded].filter((name) => count(`get ${name}`) > 0)).toEqual([]);
    expect(count(`list ${changeLogObjectName(store.cluster.id, '')}`)).toBe(PERIOD_DAYS - 1);
  });

  it.each(['-joined', '/0-index/', '/forgotten/'])(
    'find a corrupt object in %s, and keep reporting it',
    async (text) => {
      const name = store.list(text)[0]!;
      store.corrupt(name);
      for (let run = 1; run < PERIOD_DAYS; run++) await checkNextDay();
      for (let run = 0; run < 2; run++) expect(await checkNextDay()).toEqual([name]);
    },
  );

  it('find a corrupt segment that is not merged', async () => {
    const name = changeLogObjectName(store.cluster.id, await store.at(49).follow());
    store.corrupt(name);
    for (let run = 1; run < PERIOD_DAYS; run++) await checkNextDay();
    expect(await checkNextDay()).toEqual([name]);
  });
});

it('a full check also reads the originals of merged segments', async () => {
  store.corrupt(singles[3]!);
  expect(await checkNextDay('all')).toEqual([singles[3]]);
});
