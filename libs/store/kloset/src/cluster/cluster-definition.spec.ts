import { randomBytes } from 'node:crypto';
import { type Storage } from '@etcd-kloset/storage';
import { checkStore } from '../check/check-store.ts';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { clusterConfigObjectName } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { type Cluster, clusterByName, listClusterObjects } from './cluster-folder.ts';
import {
  describeCorruptDefinition,
  ensureClusterConfigObject,
  listClusters,
  MAX_DEFINITION_BYTES,
  putClusterConfigObject,
  readClusterDefinition,
  readRetirementTime,
  writeClusterDefinition,
} from './cluster-config.ts';

let test: TestStore;
let cluster: Cluster;
beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const now = new Date('2026-11-24T19:31:45.123Z');
const write = (definition: unknown, after?: number): Promise<number> =>
  writeClusterDefinition(cluster, 'prod', { definition }, now, after);
const remove = (): Promise<number> => writeClusterDefinition(cluster, 'prod', 'removed', now);
const corrupt = (number: number) =>
  damageObject(test.folder, clusterConfigObjectName(cluster.id, number), (bytes) => flipBit(bytes, 40));
const configs = async () => (await listClusterObjects(cluster)).configs;
async function ensure(): Promise<string[]> {
  const warnings: string[] = [];
  await ensureClusterConfigObject(cluster, 'prod', await configs(), now, (warning) => warnings.push(warning));
  return warnings;
}

describe('the definition of a cluster', () => {
  it('is read back as written, from the newest configuration', async () => {
    expect(await readClusterDefinition(cluster)).toBeUndefined();
    expect(await write({ endpoints: ['a:2379'], schedule: { cron: '0 * * * *' }, ü: [1, null] })).toBe(1);
    expect(await readClusterDefinition(cluster)).toEqual({
      number: 1,
      name: 'prod',
      created: now.toISOString(),
      definition: { endpoints: ['a:2379'], schedule: { cron: '0 * * * *' }, ü: [1, null] },
      removed: false,
      unreadable: [],
    });
    expect(await write({ endpoints: [] })).toBe(2);
    expect(await readClusterDefinition(cluster)).toMatchObject({ number: 2, definition: { endpoints: [] } });
  });

  it('can be deleted and written again', async () => {
    await write({ a: 1 });
    expect(await remove()).toBe(2);
    expect(await readClusterDefinition(cluster)).toMatchObject({
      number: 2,
      removed: true,
      definition: undefined,
    });
    await write({ a: 2 });
    expect(await readClusterDefinition(cluster)).toMatchObject({
      number: 3,
      removed: false,
      definition: { a: 2 },
    });
  });

  it('is not hidden by a later configuration that has only a name', async () => {
    await ensure();
    expect(await readClusterDefinition(cluster)).toMatchObject({
      number: 1,
      definition: undefined,
      removed: false,
    });
    await write({ a: 1 });
    // This is what a version without support for definitions writes.
    await putClusterConfigObject(cluster, 3, { name: 'prod', created: now.toISOString() });
    expect(await readClusterDefinition(cluster)).toMatchObject({ number: 2, definition: { a: 1 } });
  });

  it('is left unchanged by a backup if the configuration is intact', async () => {
    await write({ a: 1 });
    expect(await ensure()).toEqual([]);
    expect(await configs()).toEqual(['00000001']);
    expect((await listClusters(test.store, test.ring)).map(({ name }) => name)).toEqual(['prod']);
  });

  it('is still reported as corrupt after a backup has rewritten the name', async () => {
    await write({ a: 1 });
    await write({ a: 2 });
    await corrupt(2);
    expect(await ensure()).toEqual([
      expect.stringMatching(/configuration 2 .* rewritten as configuration 3/),
    ]);
    expect(await ensure()).toEqual([]);
    const definition = await readClusterDefinition(cluster);
    expect(definition).toMatchObject({ number: 1, definition: { a: 1 }, unreadable: [2] });
    expect(await describeCorruptDefinition(cluster, definition)).toContain('configuration 2 is corrupt');
  });

  it('is not reported as corrupt once a backup has rewritten the only configuration', async () => {
    await ensure();
    await corrupt(1);
    expect(await describeCorruptDefinition(cluster, undefined)).toContain('configuration 1 is corrupt');
    await ensure();
    expect(await describeCorruptDefinition(cluster, await readClusterDefinition(cluster))).toBeUndefined();
  });

  it('does not retire a cluster if a corrupt configuration follows the removal', async () => {
    await remove();
    await write({ a: 1 });
    await corrupt(2);
    expect(await readRetirementTime(cluster, true)).toBeUndefined();
  });

  it('is not changed by a backup that works from an outdated listing', async () => {
    await write({ a: 1 });
    await corrupt(1);
    await write({ a: 2 });
    await ensureClusterConfigObject(cluster, 'prod', ['00000001'], now);
    await ensureClusterConfigObject(cluster, 'prod', [], now);
    expect(await configs()).toEqual(['00000001', '00000002']);
    expect(await readClusterDefinition(cluster)).toMatchObject({ number: 2, definition: { a: 2 } });
  });

  it('is skipped and reported as unreadable if it needs a newer key epoch', async () => {
    await write({ a: 1 });
    const rotated = clusterByName(test.store, createOwnerRing(addEpoch(test.bundle)), 'prod');
    await writeClusterDefinition(rotated, 'prod', { definition: { a: 2 } }, now);
    expect(await readClusterDefinition(cluster)).toMatchObject({ definition: { a: 1 }, unreadable: [2] });
    expect(await describeCorruptDefinition(cluster, await readClusterDefinition(cluster))).toBeUndefined();
    expect(await readClusterDefinition(rotated)).toMatchObject({ definition: { a: 2 }, unreadable: [] });
  });

  it('retires a cluster with a policy only if a key for the whole store deleted it', async () => {
    const own = clusterByName(
      test.store,
      createCredentialRing(issueWriterCredential(test.bundle, 'prod')),
      'prod',
    );
    await writeClusterDefinition(own, 'prod', 'removed', now);
    expect(await readRetirementTime(cluster, true)).toBeUndefined();
    expect(await readRetirementTime(cluster, false)).toBe(now.toISOString());

    await remove();
    expect(await readRetirementTime(cluster, true)).toBe(now.toISOString());
    const later = new Date(+now + 1).toISOString();
    expect(await readRetirementTime(cluster, true, later)).toBeUndefined();

    const { retirement } = (await readClusterDefinition(own))!;
    await putClusterConfigObject(own, 3, { name: 'prod', created: later, removed: true, retirement });
    expect(await readRetirementTime(cluster, true, later)).toBeUndefined();
  });

  it('can be read and written with the writer key of that cluster', async () => {
    const writer = createCredentialRing(issueWriterCredential(test.bundle, 'prod'));
    const own = clusterByName(test.store, writer, 'prod');
    await writeClusterDefinition(own, 'prod', { definition: { a: 1 } }, now);
    expect(await readClusterDefinition(own)).toMatchObject({ definition: { a: 1 } });
    expect(await readClusterDefinition(cluster)).toMatchObject({ definition: { a: 1 } });
  });

  it('passes a check when intact and is reported when damaged', async () => {
    await write({ a: 1 });
    expect((await checkStore(test.store, { ring: test.ring })).problems).toEqual([]);
    await corrupt(1);
    const { problems } = await checkStore(test.store, { ring: test.ring });
    expect(problems.map(({ object }) => object)).toEqual([clusterConfigObjectName(cluster.id, 1)]);
  });
});

describe('a deleted cluster', () => {
  it('is not listed any more unless it has snapshots', async () => {
    await write({ a: 1 });
    expect(await listClusters(test.store, test.ring)).toHaveLength(1);
    await remove();
    expect(await listClusters(test.store, test.ring)).toEqual([]);
    await test.storage.put(
      `clusters/${cluster.id}/snapshots/20261124t193145123z-9f86d081`,
      Buffer.from('a record'),
    );
    expect((await listClusters(test.store, test.ring)).map(({ name }) => name)).toEqual(['prod']);
  });
});

describe('concurrent changes to a definition', () => {
  it('either succeed or fail with a conflict, and never overwrite each other', async () => {
    const outcomes = await Promise.allSettled([1, 2, 3, 4].map((a) => write({ a })));
    const won = outcomes.filter(({ status }) => status === 'fulfilled');
    const lost = outcomes.filter((each) => each.status === 'rejected');
    // More than one can win, because a write may start after another has finished.
    expect(won.length).toBeGreaterThan(0);
    expect(await configs()).toHaveLength(won.length);
    for (const { reason } of lost) expect(reason).toMatchObject({ code: 'store.conflict', retryable: true });
  });

  it('fail with a conflict if the number is taken just before the write', async () => {
    const { storage } = test;
    const racing: Storage = {
      ...storage,
      put: async (...args) => {
        await write({ a: 'first' });
        return storage.put(...args);
      },
    };
    const slow = { ...cluster, store: { ...test.store, storage: racing } };
    const late = writeClusterDefinition(slow, 'prod', { definition: { a: 'second' } }, now);
    await expect(late).rejects.toMatchObject({ code: 'store.conflict', retryable: true });
    expect(await readClusterDefinition(cluster)).toMatchObject({ number: 1, definition: { a: 'first' } });
  });

  it('fail with a conflict if they are based on an outdated definition', async () => {
    expect(await write({ a: 1 }, 0)).toBe(1);
    await expect(write({ a: 2 }, 0)).rejects.toMatchObject({ code: 'store.conflict' });
    expect(await write({ a: 2 }, 1)).toBe(2);
    await expect(write({ a: 3 }, 1)).rejects.toMatchObject({ code: 'store.conflict' });
    expect(await write({ a: 3 })).toBe(3);
  });
});

describe('a cluster definition', () => {
  it.each([
    ['if it is undefined', undefined],
    ['if it is null', null],
    ['if JSON cannot represent it', () => 1],
    ['if it is larger than 2 MiB', { a: 'ü'.repeat(MAX_DEFINITION_BYTES / 2) }],
    ['if it is too large after compression', randomBytes(1100 * 1024).toString('base64')],
  ])('is rejected %s, and nothing is written', async (_, definition) => {
    await expect(write(definition)).rejects.toMatchObject({ code: 'store.bad-definition' });
    expect(await configs()).toEqual([]);
  });

  it('is rejected if its name does not belong to the folder', async () => {
    const writing = writeClusterDefinition(cluster, 'test', { definition: {} }, now);
    await expect(writing).rejects.toMatchObject({ code: 'store.bad-definition' });
  });

  it('is rejected if the highest configuration number has been reached', async () => {
    await test.storage.put(clusterConfigObjectName(cluster.id, 99_999_999), Buffer.from('whatever'));
    await expect(write({})).rejects.toMatchObject({ code: 'store.bad-definition' });
  });

  it('is accepted with a size of exactly 2 MiB', async () => {
    expect(await write('x'.repeat(MAX_DEFINITION_BYTES - 2))).toBe(1);
    expect((await readClusterDefinition(cluster))?.definition).toHaveLength(MAX_DEFINITION_BYTES - 2);
  });
});
