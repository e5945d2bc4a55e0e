import { type LifecycleRule, type Storage } from '@etcd-kloset/storage';
import { findHarmfulRules } from './harmful-lifecycle-rules.ts';

const CLUSTER = `clusters/${'a'.repeat(32)}/`;
const EXPIRES: LifecycleRule = {
  id: 'r',
  prefix: '',
  minBytes: 0,
  maxBytes: Infinity,
  does: 'delete',
  afterDays: 90,
};
const FREEZES: LifecycleRule = { ...EXPIRES, does: 'move', storageClass: 'GLACIER' };

async function listRuleWarnings(rule: Partial<LifecycleRule>, chunkClass?: string): Promise<string[]> {
  const storage = {
    cold: { chunkClass },
    lifecycle: { readRules: () => Promise.resolve([{ ...EXPIRES, ...rule }]) },
  } as unknown as Storage;
  const found = (await findHarmfulRules(storage))!;
  return found.map(({ isFatal, message }) => {
    const [, what] = / (?:deletes|moves) (.*?) (?:to |after )/.exec(message)!;
    return `${isFatal ? 'fatal' : 'slow'}: ${what!}`;
  });
}

describe('a bucket lifecycle rule', () => {
  it.each<[string, Partial<LifecycleRule>, string[]]>([
    ['is fatal if it deletes the chunks of one cluster', { prefix: `${CLUSTER}chunks/` }, ['fatal: chunks']],
    ['is fatal if it deletes key files', { prefix: 'keys/al' }, ['fatal: key files']],
    ['is fatal if it deletes large objects', { minBytes: 2 ** 20 + 1 }, ['fatal: snapshots, tables, chunks']],
    ['is harmless if it deletes only reports', { prefix: `${CLUSTER}reports/` }, []],
    ['is harmless if its prefix matches nothing in the store', { prefix: 'other/' }, []],
    ['is fatal if it archives tables', { ...FREEZES, prefix: `${CLUSTER}tables/` }, ['fatal: tables']],
    [
      'only slows restores if it archives old chunks',
      { ...FREEZES, prefix: `${CLUSTER}chunks/` },
      ['slow: chunks'],
    ],
    [
      'is fatal if it archives recent chunks',
      { ...FREEZES, prefix: `${CLUSTER}chunks/`, afterDays: 7 },
      ['fatal: chunks'],
    ],
    [
      'is fatal if it moves unread tables to an archive tier',
      { ...FREEZES, storageClass: 'ARCHIVE_ACCESS', prefix: `${CLUSTER}tables/`, minBytes: 2 ** 17 },
      ['fatal: tables'],
    ],
    [
      'causes a warning if the archive settings of the bucket cannot be read',
      { ...FREEZES, storageClass: 'INTELLIGENT_TIERING', mayFreeze: true, prefix: `${CLUSTER}tables/` },
      ['slow: tables'],
    ],
    [
      'is harmless if all tiers can be read immediately',
      { ...FREEZES, storageClass: 'INTELLIGENT_TIERING' },
      [],
    ],
    [
      'is harmless if it moves objects to an instant-retrieval class',
      { ...FREEZES, storageClass: 'GLACIER_IR' },
      [],
    ],
  ])('is assessed by its scope and action, and %s', async (_what, rule, expected) => {
    expect(await listRuleWarnings(rule)).toEqual(expected);
  });

  it('is reported with every kind of object that it deletes', async () => {
    const [all] = await listRuleWarnings({});
    expect(all).toMatch(/^fatal: kloset\.json, key files, snapshots, tables, chunks, configurations/);
  });

  it('may archive chunks if the store URL already selects a cold class', async () => {
    expect(
      await listRuleWarnings({ ...FREEZES, prefix: `${CLUSTER}chunks/`, afterDays: 1 }, 'GLACIER'),
    ).toEqual([]);
  });
});
