import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { checkStore } from '../check/check-store.ts';
import {
  clusterPrefix,
  clusterConfigObjectName,
  epochAnnouncementName,
  KEYS_PREFIX,
  newTimestampedId,
  rootCopyName,
  STORE_FILE,
} from '../format/object-names.ts';
import { createMasterBundle, type MasterBundle } from '../keys/master-bundle.ts';
import { keyFileName, type OwnerSecrets, encryptMasterKeys } from '../keys/key-file.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { listClusterObjects } from '../cluster/cluster-folder.ts';
import {
  renewRootCopyIfDue,
  findObsoleteRootCopies,
  removeKeyFiles,
  buildStoreFile,
} from './root-file-copies.ts';
import { decryptMasterKeysAsOwner, readKeyFiles } from '../key-management/open-keys.ts';
import { rotateKeys } from '../key-management/key-rotation.ts';
import { decodeStoreFile, encodeRootCopy, encodeStoreFile } from './root-files.ts';
import { openStore, type OpenStoreOptions } from './open-store.ts';
import { type Store } from '../store/store.ts';

const file = {
  format: 1,
  suite: 1,
  store: '00112233445566778899aabbccddeeff',
  created: '2026-11-24T19:31:45.123Z',
};

const bytes = Buffer.from(encodeStoreFile(file));

const decode = (content: Uint8Array | string) => decodeStoreFile(Buffer.from(content), 'file:///store');

describe('kloset.json', () => {
  it('round-trips as the single line that the format specifies', () => {
    expect(decode(bytes)).toEqual(file);
    expect(bytes.toString()).toMatch(
      /^\{"format":1,"suite":1,"store":"[0-9a-f]{32}","created":"[^"]+","sha256":"[0-9a-f]{64}"\}\n$/,
    );
  });

  it('is rejected after any bit flip, truncation or addition', async () => {
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const altered = Buffer.from(bytes);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      expect(['object.rotten', 'store.newer-format']).toContain(
        await captureErrorCode(() => decode(altered)),
      );
    }
    for (let length = 0; length < bytes.length; length++)
      expect(await captureErrorCode(() => decode(bytes.subarray(0, length)))).toBe('object.rotten');
    expect(await captureErrorCode(() => decode(`${bytes.toString()}\n`))).toBe('object.rotten');
    expect(await captureErrorCode(() => decode(bytes.toString().replace('":1', '": 1')))).toBe(
      'object.rotten',
    );
  });

  it.each(['', '{}', 'null', '[]', '1', '"x"', '{"format":1,"suite":1}'])(
    'is corrupt if its content is %j',
    async (content) => {
      expect(await captureErrorCode(() => decode(content))).toBe('object.rotten');
    },
  );

  it('is corrupt if its id or format is invalid, even with a correct checksum', async () => {
    expect(await captureErrorCode(() => decode(encodeStoreFile({ ...file, store: 'x' })))).toBe(
      'object.rotten',
    );
    expect(await captureErrorCode(() => decode(encodeStoreFile({ ...file, format: 0 })))).toBe(
      'object.rotten',
    );
  });

  it('reports a newer format or suite, and the supported one', async () => {
    for (const newer of [{ format: 2 }, { suite: 2 }]) {
      const content = encodeStoreFile({ ...file, ...newer });
      expect(await captureErrorCode(() => decode(content))).toBe('store.newer-format');
      expect(() => decode(content)).toThrow(/file:\/\/\/store.*supports format 1, suite 1/);
    }
  });
});

const DAY_MS = 24 * 60 * 60 * 1000;

const passphrase = (word: string): OwnerSecrets => ({ identities: [], passphrases: [word] });

const ALICE = passphrase('open sesame');

const BOB = passphrase('bob');

let test: TestStore;

let warnings: string[];

const warn = (sentence: string): void => void warnings.push(sentence);

beforeEach(async () => {
  warnings = [];
  test = await makeTestStore();
});

afterEach(() => test.remove());

const idFor = (cluster: string): string => test.ring.getClusterId(cluster);

const open = (options: OpenStoreOptions = {}): Promise<Store> =>
  openStore(test.storage, { warn, ...options });

/** Simulates the last step of a backup. */
async function backUp(cluster = 'prod', now = new Date()): Promise<void> {
  const place = { store: { ...test.store, warn }, id: idFor(cluster) };
  await test.storage.put(clusterConfigObjectName(place.id, 1), Buffer.from('x'));
  await renewRootCopyIfDue(place, await listClusterObjects(place), now);
}

async function names(prefix = ''): Promise<string[]> {
  const all: string[] = [];
  for await (const { name } of test.storage.list(prefix)) all.push(name);
  return all;
}

const copies = (cluster = 'prod'): Promise<string[]> => names(`${clusterPrefix(idFor(cluster))}roots/`);

async function addOwner(label: string, word: string, of: MasterBundle = test.bundle): Promise<string> {
  const bytes = await encryptMasterKeys(of, { passphrase: word, workFactor: 4 });
  await test.storage.put(KEYS_PREFIX + keyFileName(label, bytes), bytes);
  return keyFileName(label, bytes);
}

/** Deletes the root files, as an age-based lifecycle rule would. */
async function expire(): Promise<void> {
  for (const name of [STORE_FILE, ...(await names(KEYS_PREFIX))]) await test.storage.delete(name);
}

describe('kloset.json and the key files', () => {
  it('are copied into each cluster folder, and the copy is renewed after a week', async () => {
    await backUp();
    const [first, ...more] = await copies();
    expect(more).toEqual([]);
    await backUp('prod', new Date(Date.now() + 6 * DAY_MS));
    expect(await copies()).toEqual([first]);
    await backUp('prod', new Date(Date.now() + 8 * DAY_MS));
    expect(await copies()).toHaveLength(2);
    expect(warnings).toEqual([]);
  });

  it('cause no warning if a failed backup has closed the storage', async () => {
    const place = { store: { ...test.store, warn }, id: idFor('prod') };
    const listing = await listClusterObjects(place);
    await test.storage.close();
    await renewRootCopyIfDue(place, listing);
    expect(warnings).toEqual([]);
  });

  it('have copies that become obsolete only after two newer complete ones, regardless of forged copies', async () => {
    for (let week = 0; week < 5; week++) await backUp('prod', new Date(Date.now() + week * 8 * DAY_MS));
    const place = { store: test.store, id: idFor('prod') };
    const needless = async () => findObsoleteRootCopies(place, (await listClusterObjects(place)).roots);
    const all = await copies();
    expect(await needless()).toHaveLength(3);
    const forged = buildStoreFile(test.store);
    for (let i = 0; i < 3; i++)
      await test.storage.put(
        rootCopyName(place.id, newTimestampedId(new Date())),
        encodeRootCopy(forged, new Map(), new Date()),
      );
    expect((await needless()).every((name) => all.includes(name))).toBe(true);
    expect(await needless()).toHaveLength(3);
  });

  it('have copies that become obsolete after a key rotation too', async () => {
    await rotateKeys(test.store, test.bundle);
    for (let week = 0; week < 5; week++) await backUp('prod', new Date(Date.now() + week * 8 * DAY_MS));
    const place = { store: test.store, id: idFor('prod') };
    expect(await findObsoleteRootCopies(place, (await listClusterObjects(place)).roots)).toHaveLength(3);
  });

  it('have copies that become obsolete although a damaged key file is in none of them', async () => {
    await test.storage.put(`${KEYS_PREFIX}bob-0000000000000000.age`, Buffer.from('damaged'));
    for (let week = 0; week < 5; week++) await backUp('prod', new Date(Date.now() + week * 8 * DAY_MS));
    const place = { store: test.store, id: idFor('prod') };
    expect(await findObsoleteRootCopies(place, (await listClusterObjects(place)).roots)).toHaveLength(3);
  });

  it('are reported as lost if only those of a key rotation remain, even corrupt ones', async () => {
    const ownerKeyFiles = (await names()).filter((name) => name.startsWith(KEYS_PREFIX));
    await rotateKeys(test.store, test.bundle);
    for (const name of ownerKeyFiles) await test.storage.delete(name);
    await test.storage.put(epochAnnouncementName(3), Buffer.from('corrupt'));
    expect((await checkStore(test)).problems.map(({ object }) => object)).toContain(KEYS_PREFIX);
    await backUp();
    expect(warnings).toEqual([expect.stringContaining('has no key file, so no backup can be restored')]);
  });

  it('are read from a copy if all are lost, and restored once a key confirms the store', async () => {
    await addOwner('bob', 'bob');
    await backUp();
    const before = await names();
    await expire();
    const store = await open();
    expect(store).toMatchObject({ id: test.store.id, created: test.store.created });
    expect(warnings).toEqual([
      expect.stringMatching(/^kloset\.json is missing.* Its copy in clusters\/.* is used\.$/),
    ]);
    for (const owner of [ALICE, BOB])
      expect((await decryptMasterKeysAsOwner(store, owner)).store).toBe(test.store.id);
    expect(await names(KEYS_PREFIX)).toEqual([]);
    await store.restoreRootFiles!();
    expect(await names()).toEqual(before);
    warnings = [];
    expect((await open()).restoreRootFiles).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  it('are restored individually by a backup or when an owner opens the store', async () => {
    const bob = await addOwner('bob', 'bob');
    await backUp();
    await test.storage.delete(KEYS_PREFIX + bob);
    await backUp('prod', new Date(Date.now() + 8 * DAY_MS));
    expect(await names(KEYS_PREFIX)).toContain(KEYS_PREFIX + bob);
    await test.storage.delete(KEYS_PREFIX + bob);
    await decryptMasterKeysAsOwner(await open(), BOB);
    expect(await names(KEYS_PREFIX)).toContain(KEYS_PREFIX + bob);
    expect(warnings).toEqual([expect.stringContaining(bob), expect.stringContaining(bob)]);
  });

  it('are taken from the expected store if there are forged copies', async () => {
    await backUp();
    const other = createMasterBundle();
    const forgedFile = { format: 1, suite: 1, store: other.store, created: new Date().toISOString() };
    await test.storage.put(
      rootCopyName(idFor('his'), newTimestampedId(new Date())),
      encodeRootCopy(forgedFile, new Map(), new Date()),
    );
    await expire();
    await expect(open()).rejects.toMatchObject({
      code: 'store.not-a-store',
      message: expect.stringContaining(other.store) as string,
      advice: expect.stringContaining('--store-id') as string,
    });
    const store = await open({ expectedIds: () => Promise.resolve([test.store.id]) });
    expect((await decryptMasterKeysAsOwner(store, ALICE)).store).toBe(test.store.id);
  });

  it('can be reconstructed from the store id, and the error suggests init only for an empty location', async () => {
    await test.storage.put(clusterConfigObjectName(idFor('prod'), 1), Buffer.from('x'));
    await test.storage.delete(STORE_FILE);
    const refusal = { code: 'store.not-a-store', advice: expect.not.stringContaining('init') as string };
    await expect(open()).rejects.toMatchObject(refusal);
    const store = await open({ expectedIds: () => Promise.resolve([test.store.id]) });
    await decryptMasterKeysAsOwner(store, ALICE);
    await store.restoreRootFiles!();
    expect((await open()).id).toBe(test.store.id);
    await test.storage.delete(STORE_FILE);
    await test.storage.delete(clusterConfigObjectName(idFor('prod'), 1));
    await expect(open()).rejects.toMatchObject(refusal);
    await expire();
    await expect(open()).rejects.toMatchObject({ advice: expect.stringContaining('init') as string });
  });

  it('are reported by check if they are lost, and restored on request', async () => {
    const bob = await addOwner('bob', 'bob');
    await backUp();
    for (const name of [STORE_FILE, KEYS_PREFIX + bob]) await test.storage.delete(name);
    const { problems } = await checkStore(test);
    expect(problems.filter(({ problem }) => problem === 'copied')).toMatchObject([
      { object: KEYS_PREFIX + bob, kind: 'key', neededBy: [] },
      { object: STORE_FILE, kind: 'store', neededBy: [] },
    ]);
    const { putBack } = await checkStore(test, { putBack: true });
    expect([...putBack].sort()).toEqual([KEYS_PREFIX + bob, STORE_FILE]);
    await open();
    expect(warnings).toEqual([]);
  });
});

describe('a key file that an owner removed', () => {
  let bob: string;
  let bytes: Buffer;
  beforeEach(async () => {
    bob = await addOwner('bob', 'bob');
    bytes = await test.storage.get(KEYS_PREFIX + bob);
    await backUp();
    await backUp('other');
  });

  it('is deleted from the store and all copies, and is rejected if it reappears', async () => {
    const [old] = await copies();
    const oldCopy = await test.storage.get(old!);
    expect(await removeKeyFiles(test.store, test.bundle, [bob])).toEqual([]);
    expect(await copies()).toHaveLength(1);
    await test.storage.put(old!, oldCopy);
    await expire();
    expect(await captureErrorCode(async () => decryptMasterKeysAsOwner(await open(), BOB))).toBe(
      'key.wrong-passphrase',
    );
    await (
      await open()
    ).restoreRootFiles!();
    expect((await readKeyFiles(test.storage)).map(({ name }) => name)).not.toContain(bob);
    await test.storage.put(KEYS_PREFIX + bob, bytes);
    expect(await captureErrorCode(async () => decryptMasterKeysAsOwner(await open(), BOB))).toBe(
      'key.removed',
    );
    await decryptMasterKeysAsOwner(await open(), ALICE);
    expect((await checkStore(test)).warnings).toEqual([expect.stringContaining(bob)]);
  });

  it('works again when its owner is added again', async () => {
    await removeKeyFiles(test.store, test.bundle, [bob]);
    await addOwner('bob', 'bob');
    expect((await decryptMasterKeysAsOwner(await open(), BOB)).store).toBe(test.store.id);
  });

  it('still works if its removal marker was not signed by an owner', async () => {
    await removeKeyFiles(test.store, { ...test.bundle, storeSecret: Buffer.alloc(32) }, [bob]);
    await test.storage.put(KEYS_PREFIX + bob, bytes);
    expect((await decryptMasterKeysAsOwner(await open(), BOB)).store).toBe(test.store.id);
  });
});
