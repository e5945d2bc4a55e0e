import * as fc from 'fast-check';
import {
  chunkName,
  clusterPrefix,
  clusterConfigObjectName,
  deletionListName,
  formatEpochId,
  epochAnnouncementName,
  generateIdBetween,
  isBackdatedId,
  markerName,
  newBackdatedId,
  newTimestampedId,
  damageNoteName,
  parseObjectName,
  rootCopyName,
  snapshotRecordName,
  getIdMillisecondPrefix,
  STORE_FILE,
  tableName,
  parseIdTime,
} from './object-names.ts';

const TIME = new Date('2026-05-01T02:03:04.005Z');

const isId = (id: string): boolean =>
  parseObjectName(snapshotRecordName('a'.repeat(32), id)).kind === 'snapshot';

describe('a backdated snapshot id', () => {
  it('is a valid id that sorts before all normal ids', () => {
    const aside = newBackdatedId(TIME);
    expect(isId(aside)).toBe(true);
    expect(aside.startsWith('00260501t020304005z-')).toBe(true);
    expect([newTimestampedId(new Date(0)), aside, newTimestampedId(TIME)].sort()[0]).toBe(aside);
    expect([
      isBackdatedId(aside),
      isBackdatedId(newTimestampedId(TIME)),
      isBackdatedId(newTimestampedId(new Date(0))),
    ]).toEqual([true, false, false]);
    expect(parseIdTime(aside).toISOString()).toBe('0026-05-01T02:03:04.005Z');
  });
});

describe('an id between two ids of the same millisecond', () => {
  it('sorts between them', () => {
    // Start in the middle of the range. A random id could run out of space on one side.
    const ids = [`${getIdMillisecondPrefix(newTimestampedId(TIME))}80000000`];
    for (let i = 0; i < 20; i++) {
      ids.push(generateIdBetween(ids.at(-1), undefined)!);
      ids.unshift(generateIdBetween(undefined, ids[0])!);
    }
    const middle = generateIdBetween(ids[3], ids[4])!;
    ids.splice(4, 0, middle);
    expect(ids.every(isId)).toBe(true);
    expect(ids).toEqual([...ids].sort());
    expect(new Set(ids).size).toBe(42);
    expect(new Set(ids.map(getIdMillisecondPrefix)).size).toBe(1);
  });

  it('is undefined if no id is free between them', () => {
    const stamp = getIdMillisecondPrefix(newTimestampedId(TIME));
    expect(generateIdBetween(`${stamp}ffffffff`, undefined)).toBeUndefined();
    expect(generateIdBetween(undefined, `${stamp}00000000`)).toBeUndefined();
    expect(generateIdBetween(`${stamp}00000007`, `${stamp}00000008`)).toBeUndefined();
    expect(generateIdBetween(`${stamp}00000007`, `${stamp}00000009`)).toBe(`${stamp}00000008`);
  });
});

const hex = (length: number) =>
  fc
    .array(fc.constantFrom(...Array.from('0123456789abcdef')), { minLength: length, maxLength: length })
    .map((all) => all.join(''));
const time = fc.date({
  min: new Date('0000-01-01'),
  max: new Date('9999-12-31T23:59:59.999Z'),
  noInvalidDate: true,
});

describe('the name of an object', () => {
  it('parses back into its kind, cluster and id', async () => {
    await fc.assert(
      fc.property(
        hex(32),
        hex(64),
        time,
        fc.integer({ min: 1, max: 99_999_999 }),
        (cluster, digest, at, number) => {
          const id = newTimestampedId(at);
          expect(parseObjectName(chunkName(cluster, digest))).toEqual({ kind: 'chunk', cluster, id: digest });
          expect(parseObjectName(tableName(cluster, digest))).toEqual({ kind: 'table', cluster, id: digest });
          expect(parseObjectName(snapshotRecordName(cluster, id))).toEqual({ kind: 'snapshot', cluster, id });
          expect(parseObjectName(damageNoteName(cluster, id))).toEqual({ kind: 'note', cluster, id });
          expect(parseObjectName(deletionListName(cluster, id))).toEqual({ kind: 'doomed', cluster, id });
          expect(parseObjectName(rootCopyName(cluster, id))).toEqual({ kind: 'roots', cluster, id });
          for (const kind of ['forgotten', 'pinned', 'accepted', 'incomplete', 'report'] as const)
            expect(parseObjectName(markerName(cluster, kind, id))).toEqual({ kind, cluster, id });
          expect(parseObjectName(markerName(cluster, 'replaced', digest))).toEqual({
            kind: 'replaced',
            cluster,
            id: digest,
          });
          const id8 = formatEpochId(number);
          expect(parseObjectName(markerName(cluster, 'epoch', id8))).toEqual({
            kind: 'epoch',
            cluster,
            id: id8,
          });
          expect(parseObjectName(epochAnnouncementName(number))).toEqual({
            kind: 'epoch',
            cluster: '',
            id: id8,
          });
          const config = clusterConfigObjectName(cluster, number);
          expect(parseObjectName(config)).toEqual({ kind: 'config', cluster, id: config.slice(-8) });
          expect(Number(config.slice(-8))).toBe(number);
          for (const name of [chunkName(cluster, digest), config])
            expect(name.startsWith(clusterPrefix(cluster))).toBe(true);
        },
      ),
    );
    expect(parseObjectName(STORE_FILE)).toEqual({ kind: 'store', cluster: '', id: STORE_FILE });
    expect(parseObjectName('keys/laptop-0123456789abcdef.age')).toEqual({
      kind: 'key',
      cluster: '',
      id: 'laptop-0123456789abcdef',
    });
  });

  const cluster = '0123456789abcdef'.repeat(2);
  it.each([
    `clusters/${cluster}/chunks/${'a'.repeat(63)}`,
    `clusters/${cluster}/chunks/${'A'.repeat(64)}`,
    `clusters/${cluster}/chunks/${'a'.repeat(64)}.partial`,
    `clusters/${cluster}/chunks/x/${'a'.repeat(64)}`,
    `clusters/${cluster}/snapshots/20261124t193145123z`,
    `clusters/${cluster}/snapshots/20261124T193145123Z-9f86d081`,
    `clusters/${cluster}/config/1`,
    `clusters/${cluster}/forgotten/20261124t193145123z`,
    `clusters/${cluster}/later/20261124t193145123z-9f86d081`,
  ])('of an unknown kind still belongs to its cluster: %s', (name) => {
    expect(parseObjectName(name)).toEqual({ kind: 'unknown', cluster, id: name });
  });

  it.each([
    '',
    'kloset.json.old',
    'keys/laptop.age',
    'clusters/abc/chunks/x',
    `x/clusters/${cluster}/config/00000001`,
  ])('outside the cluster folders belongs to no cluster: %s', (name) => {
    expect(parseObjectName(name)).toEqual({ kind: 'unknown', cluster: '', id: name });
  });
});

describe('an id', () => {
  it('sorts by time, to the millisecond', async () => {
    await fc.assert(
      fc.property(time, time, (a, b) => {
        const [one, other] = [newTimestampedId(a), newTimestampedId(b)];
        if (a < b) expect(one < other).toBe(true);
        if (a > b) expect(one > other).toBe(true);
        expect(parseIdTime(one)).toEqual(a);
      }),
    );
    expect(newTimestampedId(new Date('2026-11-24T19:31:45.123Z'))).toMatch(
      /^20261124t193145123z-[0-9a-f]{8}$/,
    );
  });

  it('is unique even within one millisecond', () => {
    const now = new Date();
    expect(new Set(Array.from({ length: 100 }, () => newTimestampedId(now))).size).toBe(100);
  });
});
