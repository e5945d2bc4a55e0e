import { type Storage, StorageError } from '@etcd-kloset/storage';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import {
  formatEpochId,
  epochAnnouncementName,
  KEYS_PREFIX,
  markerName,
  parseObjectName,
} from '../format/object-names.ts';
import { addEpoch, type MasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import {
  type Credential,
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import {
  parseKeyFileEpoch,
  type KeyFileFor,
  keyFileName,
  type OwnerSecrets,
  encryptMasterKeys,
  createEpochKeyFile,
} from '../keys/key-file.ts';
import { generateIdentity } from '../keys/secret-file.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { signObject } from '../objects/signed-object.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { clusterById, clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { arrivedAfterEpochEnd } from '../keys/late-writes-with-retired-keys.ts';
import { readEpochStartTimes } from './epoch-announcements.ts';
import { requireCurrentEpoch, requireCurrentMaintenanceKey, requireNewestEpoch } from './epoch-checks.ts';
import { rotateKeys } from './key-rotation.ts';
import { writeRootCopies, removeKeyFiles } from '../open/root-file-copies.ts';
import { putMarkerUnlessValidExists, readValidMarkers } from '../markers/markers.ts';
import { decryptMasterKeysAsOwner } from './open-keys.ts';
import { type KeyFile } from '../open/open-store.ts';

let test: TestStore;
beforeEach(async () => {
  test = await makeTestStore();
  // A cluster exists as soon as its folder contains an object.
  await putMarkerUnlessValidExists(
    clusterByName(test.store, test.ring, 'prod'),
    'report',
    REPORT,
    {},
    new Date(),
  );
});
afterEach(() => test.remove());

const REPORT = '20261124t193145123z-9f86d081';
const MINUTE = 60_000;

const identities = {
  alice: await generateIdentity(),
  bob: await generateIdentity('x25519'),
  carol: await generateIdentity(),
} as const;
type Person = keyof typeof identities | 'safe';

const keyFor = (person: Person): KeyFileFor =>
  person === 'safe'
    ? { passphrase: 'in the safe', workFactor: 4 }
    : { recipient: identities[person].recipient };
const ownerSecrets = (person: Person): OwnerSecrets =>
  person === 'safe'
    ? { identities: [], passphrases: ['in the safe'] }
    : { identities: [identities[person].identity], passphrases: [] };

async function keyFileFor(person: string, bundle: MasterBundle, to: KeyFileFor): Promise<KeyFile> {
  const bytes = await encryptMasterKeys(bundle, to);
  return { name: KEYS_PREFIX + keyFileName(person, bytes), bytes };
}
const open = (person: Person): Promise<MasterBundle> =>
  decryptMasterKeysAsOwner(test.store, ownerSecrets(person));

async function add(person: Person, by: MasterBundle): Promise<void> {
  const { name, bytes } = await keyFileFor(person, by, keyFor(person));
  await test.storage.put(name, bytes);
}
async function listKeyFiles(person: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of test.storage.list(KEYS_PREFIX)) {
    if (name.startsWith(`${KEYS_PREFIX}${person}-`)) names.push(name);
  }
  return names;
}
/** Deletes key files, as a lifecycle rule or an attacker might. */
async function lose(person: string, { copies }: { readonly copies: boolean }): Promise<void> {
  for (const name of await listKeyFiles(person)) await test.storage.delete(name);
  if (!copies) return;
  for await (const { name } of test.storage.list('clusters/')) {
    if (parseObjectName(name).kind === 'roots') await test.storage.delete(name);
  }
}
const keyFilesFor =
  (...people: readonly Person[]) =>
  (next: MasterBundle): Promise<KeyFile[]> =>
    Promise.all(people.map((person) => keyFileFor(person, next, keyFor(person))));

/** Whether a backup with these keys would be accepted. */
async function canWrite(ring: KeyRing, now = new Date(), begun = now, warn = (_: string): void => undefined) {
  const id = test.ring.getClusterId('prod');
  const cluster = clusterById(test.store, ring, id);
  const { markers } = await listClusterObjects(cluster);
  return requireCurrentEpoch(cluster, { epochs: markers.epoch, begun, now, warn }).then(
    () => true,
    (error: unknown) => {
      expect(error).toMatchObject({ code: 'key.ended' });
      return false;
    },
  );
}

/**
 * Each line is an event, followed by the epochs that each owner can open with an unchanged identity or
 * passphrase. For writer keys, `w` means that the key can still back up.
 */
const HISTORY = `
                              alice  safe   carol  bob    writer of 1  writer of 3
  the store is made           1      1      1      -      1w           -
  the keys are rotated        12     12     12     -      1            -
  carol is revoked            123    123    12     -      1            123w
  bob is added                123    123    12     123    1            123w
  the keys are rotated        1234   1234   12     1234   1            123
  carol is added again        1234   1234   1234   1234   1            123
  alice is removed            -      1234   1234   1234   1            123
  the keys are rotated        -      12345  12345  12345  1            123
`;

describe('a series of key changes', () => {
  it('gives each owner and writer access to exactly the expected epochs', async () => {
    for (const person of ['alice', 'safe', 'carol'] as const) await add(person, test.bundle);
    const issued = new Map<number, Credential>();
    const happen: Readonly<Record<string, () => Promise<unknown>>> = {
      'the store is made': () => Promise.resolve(),
      'the keys are rotated': async () => rotateKeys(test.store, await open('safe')),
      'carol is revoked': async () => {
        // The old key files are not deleted. An owner who has two key files gets the keys of the newer one.
        const createRemainingKeyFiles = keyFilesFor('safe', 'alice');
        await rotateKeys(test.store, await open('alice'), { createRemainingKeyFiles });
      },
      'bob is added': async () => add('bob', await open('alice')),
      'carol is added again': async () => add('carol', await open('safe')),
      'alice is removed': async () => {
        const names = (await listKeyFiles('alice')).map((name) => name.slice(KEYS_PREFIX.length));
        await removeKeyFiles(test.store, await open('safe'), names);
      },
    };
    const formatEpochs = (epochs: KeyRing['epochs']): string => epochs.map(({ epoch }) => epoch).join('');
    const ofOwner = (person: Person): Promise<string> =>
      open(person).then(
        ({ epochs }) => formatEpochs(epochs),
        () => '-',
      );
    const ofCredential = async (epoch: number): Promise<string> => {
      const credential = issued.get(epoch);
      if (credential === undefined) return '-';
      const ring = createCredentialRing(credential);
      return formatEpochs(ring.epochs) + ((await canWrite(ring)) ? 'w' : '');
    };
    const [head, ...lines] = HISTORY.trim().split('\n');
    expect(head!.trim().split(/ {2,}/)).toHaveLength(6);
    for (const line of lines) {
      const [what, ...expected] = line.trim().split(/ {2,}/) as [string, ...string[]];
      await happen[what]!();
      const newest = await open('safe');
      if (!issued.has(newest.current)) issued.set(newest.current, issueWriterCredential(newest, 'prod'));
      const people = ['alice', 'safe', 'carol', 'bob'] as const;
      const found = [
        ...(await Promise.all(people.map(ofOwner))),
        await ofCredential(1),
        await ofCredential(3),
      ];
      expect([what, ...found]).toEqual([what, ...expected]);
    }
  });
});

describe('concurrent key rotations', () => {
  it.each([
    ['', () => undefined],
    [', even after a forged announcement', () => announceLegacy(test.bundle)],
  ])('start exactly one epoch, which all owners can open%s', async (_, happened) => {
    for (const person of ['alice', 'carol'] as const) await add(person, test.bundle);
    await happened();
    const outcomes = await Promise.allSettled(
      Array.from({ length: 4 }, () => rotateKeys(test.store, test.bundle)),
    );
    const done = outcomes.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    const refused = outcomes.flatMap((each) => (each.status === 'rejected' ? [each.reason as unknown] : []));
    expect(done).toHaveLength(1);
    for (const error of refused) {
      expect(error).toMatchObject({
        code: expect.stringMatching(/^(store\.conflict|key\.ended)$/) as string,
      });
    }
    expect(await open('alice')).toEqual(done[0]);
    expect(await open('carol')).toEqual(done[0]);
    expect(await listKeyFiles('epoch-2')).toHaveLength(1);
  });

  it.each([
    ['announces first', KEYS_PREFIX],
    ['replaces the announcement before it is read back', 'clusters/'],
  ])('fail for one owner and keep the keys of another who %s', async (_, overtakenAtPrefix) => {
    await add('alice', test.bundle);
    let winner: MasterBundle | undefined;
    const put: Storage['put'] = async (name, ...rest) => {
      const outcome = await test.storage.put(name, ...rest);
      if (winner === undefined && name.startsWith(overtakenAtPrefix)) {
        // An owner who has read a forged announcement deletes whichever one is there by now.
        await test.storage.delete(epochAnnouncementName(2));
        winner = await rotateKeys(test.store, test.bundle);
      }
      return outcome;
    };
    const store = { ...test.store, storage: { ...test.storage, put } };
    await expect(rotateKeys(store, test.bundle, { overlapMs: MINUTE })).rejects.toMatchObject({
      code: 'store.conflict',
    });
    expect(await open('alice')).toEqual(winner);
    expect(await listKeyFiles('epoch-2')).toHaveLength(1);
  });

  it('continue with the next epoch after an interrupted rotation', async () => {
    await add('alice', test.bundle);
    // The interrupted rotation wrote the key file but no announcement.
    const lost = addEpoch(test.bundle);
    const bytes = await createEpochKeyFile(lost, test.bundle);
    await test.storage.put(KEYS_PREFIX + keyFileName('epoch-2', bytes), bytes);
    const begun = await open('alice');
    expect(begun.current).toBe(2);
    const old = createOwnerRing(test.bundle);
    expect(await canWrite(old)).toBe(true);
    await rotateKeys(test.store, begun);
    expect((await open('alice')).epochs.slice(0, 2)).toEqual(lost.epochs);
    expect(await canWrite(old)).toBe(false);
    expect(await canWrite(createOwnerRing(lost))).toBe(false);
  });
});

describe('a lost epoch key file', () => {
  const warned: string[] = [];
  const openWithWarnings = (person: Person): Promise<MasterBundle> =>
    decryptMasterKeysAsOwner(
      { ...test.store, warn: (sentence) => warned.push(sentence) },
      ownerSecrets(person),
    );
  beforeEach(async () => {
    warned.length = 0;
    await add('alice', test.bundle);
  });

  it('is restored from the root file copy in a cluster folder', async () => {
    const rotated = await rotateKeys(test.store, test.bundle);
    const [file] = await listKeyFiles('epoch-2');
    await lose('epoch-2', { copies: false });
    expect(await openWithWarnings('alice')).toEqual(rotated);
    expect(await listKeyFiles('epoch-2')).toEqual([file]);
    expect(warned).toEqual([expect.stringContaining(file!)]);
  });

  it('causes a warning for an owner who can still open the earlier epochs', async () => {
    await rotateKeys(test.store, test.bundle);
    await lose('epoch-2', { copies: true });
    expect((await openWithWarnings('alice')).current).toBe(1);
    expect(warned).toEqual([expect.stringMatching(/since key epoch 2 .* is lost or damaged/)]);
  });

  it('is not the cause that a revoked owner is warned about', async () => {
    await add('carol', test.bundle);
    await rotateKeys(test.store, test.bundle, { createRemainingKeyFiles: keyFilesFor('alice') });
    expect((await openWithWarnings('carol')).current).toBe(1);
    expect(warned).toEqual([expect.stringMatching(/since key epoch 2 .* rotated without it/)]);
    warned.length = 0;
    expect((await openWithWarnings('alice')).current).toBe(2);
    expect(warned).toEqual([]);
  });
});

describe('a revoked owner', () => {
  it('cannot issue keys or start an epoch', async () => {
    for (const person of ['alice', 'carol'] as const) await add(person, test.bundle);
    await rotateKeys(test.store, test.bundle, { createRemainingKeyFiles: keyFilesFor('alice') });
    const carols = await open('carol');
    expect(carols.current).toBe(1);
    expect(await captureErrorCode(() => requireNewestEpoch(test.store, carols))).toBe('key.ended');
    expect(await captureErrorCode(() => rotateKeys(test.store, carols))).toBe('key.ended');
    await expect(requireNewestEpoch(test.store, await open('alice'))).resolves.toBeUndefined();
  });

  it('cannot pass forged keys to the other owners, despite knowing all earlier keys', async () => {
    await add('alice', test.bundle);
    const rotated = await rotateKeys(test.store, test.bundle, {
      createRemainingKeyFiles: keyFilesFor('alice'),
    });
    const forged = addEpoch(addEpoch(test.bundle));
    await add('alice', forged);
    for (const each of [forged, addEpoch(test.bundle)]) {
      const bytes = await createEpochKeyFile(each, test.bundle);
      await test.storage.put(KEYS_PREFIX + keyFileName(`epoch-${each.current}`, bytes), bytes);
    }
    expect(await open('alice')).toEqual(rotated);
    for (const person of ['alice', 'epoch-2']) await lose(person, { copies: true });
    await add('alice', forged);
    const error = await open('alice').catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'key.not-announced', context: { object: epochAnnouncementName(2) } });
  });
});

describe('an epoch announcement', () => {
  it('does not lock owners out when it is damaged or lost', async () => {
    await add('alice', test.bundle);
    const rotated = await rotateKeys(test.store, test.bundle);
    await damageObject(test.folder, epochAnnouncementName(2), (bytes) => flipBit(bytes, 40));
    expect(await open('alice')).toEqual(rotated);
    await test.storage.delete(epochAnnouncementName(2));
    expect(await open('alice')).toEqual(rotated);
  });

  it('does not stop backups if it has an outdated signature or none', async () => {
    const rotated = await rotateKeys(test.store, test.bundle);
    const { id } = clusterByName(test.store, test.ring, 'prod');
    const thief = createCredentialRing(issueMaintenanceCredential(test.bundle));
    const begins = new Date(0).toISOString();
    await putMarkerUnlessValidExists(
      clusterById(test.store, thief, id),
      'epoch',
      formatEpochId(3),
      { begins },
      new Date(),
    );
    await test.storage.put(markerName(id, 'epoch', formatEpochId(4)), Buffer.from('junk'));
    expect(await canWrite(createCredentialRing(issueWriterCredential(rotated)))).toBe(true);
  });

  it('keeps old keys valid during the overlap and lets a running backup finish', async () => {
    const rotated = await rotateKeys(test.store, test.bundle, { overlapMs: 60 * MINUTE });
    const end = Date.parse(rotated.epochs[1]!.created);
    const old = createCredentialRing(issueWriterCredential(test.bundle, 'prod'));
    const sentences: string[] = [];
    const at = (now: number, begun = now): Promise<boolean> =>
      canWrite(old, new Date(end + now * MINUTE), new Date(end + begun * MINUTE), (each) => {
        sentences.push(each);
      });
    expect(await at(-1)).toBe(true);
    expect(await at(20, -1)).toBe(true);
    expect(await at(40, -1)).toBe(false);
    expect(await at(1)).toBe(false);
    expect(sentences).toEqual([
      expect.stringContaining(`valid until ${rotated.epochs[1]!.created}`),
      expect.stringContaining('while this backup was running'),
    ]);
    expect(sentences[0]).toContain('keys writer --cluster "prod"');
  });

  it('without an overlap immediately ends the overlap of an earlier rotation', async () => {
    const old = createCredentialRing(issueWriterCredential(test.bundle, 'prod'));
    const begun = await rotateKeys(test.store, test.bundle, { overlapMs: 600 * MINUTE });
    expect(await canWrite(old)).toBe(true);
    const now = new Date();
    const rotated = await rotateKeys(test.store, begun);
    expect(await canWrite(old)).toBe(false);
    expect(arrivedAfterEpochEnd(createOwnerRing(rotated), 1, new Date(+now + 90 * MINUTE))).toBe(true);
    const begins = await readEpochStartTimes(test.store, [2, 3]);
    expect(begins.get(2)).toBe(begins.get(3));
  });
});

/** A credential from an earlier release. It lacks the public key that verifies the owner's signature. */
const legacyRing = (credential: Credential): KeyRing =>
  createCredentialRing({ ...credential, announcingPublicKey: undefined });

/**
 * Announces the next epoch as earlier releases did, signed only with the maintenance key, which may be
 * stolen.
 *
 * @param next the owner's new keys. If omitted, the announcement is a forgery
 */
async function announceLegacy(by: MasterBundle, next?: MasterBundle): Promise<void> {
  const maintenanceRing = createCredentialRing(issueMaintenanceCredential(by));
  const id = formatEpochId(by.current + 1);
  const { created = new Date(0).toISOString() } = next?.epochs.at(-1) ?? {};
  const keeperPublicKey =
    next === undefined ? 'any' : createOwnerRing(next).maintenancePublicKey(next.current);
  const words = { begins: created, keeperPublicKey: Buffer.from(keeperPublicKey).toString('base64url') };
  const body = Buffer.from(JSON.stringify({ format: 1, ...words }));
  const object = signObject(maintenanceRing, undefined, { magic: 'KLM', kind: 'epoch', id }, body);
  await test.storage.delete(epochAnnouncementName(by.current + 1));
  await test.storage.put(epochAnnouncementName(by.current + 1), object);
  const { id: cluster } = clusterByName(test.store, test.ring, 'prod');
  await test.storage.delete(markerName(cluster, 'epoch', id));
  await putMarkerUnlessValidExists(
    clusterById(test.store, maintenanceRing, cluster),
    'epoch',
    id,
    words,
    new Date(),
  );
}

/** Rotates the keys as `keys rotate` did in earlier releases. */
async function rotateLegacy(by: MasterBundle, ...people: readonly Person[]): Promise<MasterBundle> {
  const next = addEpoch(by);
  const bytes = await createEpochKeyFile(next, people.length === 0 ? by : next);
  await test.storage.put(KEYS_PREFIX + keyFileName(`epoch-${next.current}`, bytes), bytes);
  for (const person of people) await add(person, next);
  await announceLegacy(by, next);
  return next;
}

describe('an announcement forged with a stolen maintenance key', () => {
  const warned: string[] = [];
  const warn = (sentence: string): void => void warned.push(sentence);
  const inFolder = (epoch: number): string =>
    markerName(test.ring.getClusterId('prod'), 'epoch', formatEpochId(epoch));
  beforeEach(async () => {
    warned.length = 0;
    await add('alice', test.bundle);
  });

  it('only causes a warning in backups and maintenance jobs', async () => {
    await announceLegacy(test.bundle);
    for (const ring of [test.ring, createCredentialRing(issueWriterCredential(test.bundle, 'prod'))]) {
      expect(await canWrite(ring, undefined, undefined, warn)).toBe(true);
      expect(warned.splice(0)).toEqual([expect.stringMatching(`^${inFolder(2)} .* no owner signed it`)]);
    }
    await requireCurrentMaintenanceKey(
      test.store,
      createCredentialRing(issueMaintenanceCredential(test.bundle)),
      warn,
    );
    expect(warned).toEqual([expect.stringMatching(`^${epochAnnouncementName(2)} .* no owner signed it`)]);
  });

  it('blocks credentials from an earlier release until they are reissued', async () => {
    await announceLegacy(test.bundle);
    const old = issueWriterCredential(test.bundle, 'prod');
    expect(await canWrite(legacyRing(old))).toBe(false);
    const maintenanceRing = legacyRing(issueMaintenanceCredential(test.bundle));
    expect(
      await captureErrorCode(() => requireCurrentMaintenanceKey(test.store, maintenanceRing, warn)),
    ).toBe('key.ended');
    const store = { ...test.store, warn };
    const owner = await decryptMasterKeysAsOwner(store, ownerSecrets('alice'));
    await expect(requireNewestEpoch(test.store, owner)).resolves.toBeUndefined();
    expect(warned).toEqual([expect.stringContaining(epochAnnouncementName(2))]);
    expect(await canWrite(createCredentialRing(issueWriterCredential(owner, 'prod')))).toBe(true);
  });

  it('blocks nothing if its start time is invalid', async () => {
    const thief = createCredentialRing(issueMaintenanceCredential(test.bundle));
    const folder = clusterById(test.store, thief, test.ring.getClusterId('prod'));
    await putMarkerUnlessValidExists(
      folder,
      'epoch',
      formatEpochId(2),
      { begins: 'soon', keeperPublicKey: '' },
      new Date(),
    );
    expect(await canWrite(legacyRing(issueWriterCredential(test.bundle, 'prod')))).toBe(true);
  });

  it('does not end a later epoch, even for credentials from an earlier release', async () => {
    const rotated = await rotateKeys(test.store, test.bundle, { overlapMs: 60 * MINUTE });
    const thief = createCredentialRing(issueMaintenanceCredential(test.bundle));
    const folder = clusterById(test.store, thief, test.ring.getClusterId('prod'));
    const fields = { begins: new Date(0).toISOString(), keeperPublicKey: '' };
    await putMarkerUnlessValidExists(folder, 'epoch', formatEpochId(3), fields, new Date());
    const ring = legacyRing(issueWriterCredential(rotated, 'prod'));
    expect(await canWrite(ring, undefined, undefined, warn)).toBe(true);
    expect(warned).toEqual([expect.stringContaining(inFolder(3))]);
  });

  it('does not prevent a real rotation, which ends the stolen key', async () => {
    await announceLegacy(test.bundle);
    const stolen = issueMaintenanceCredential(test.bundle);
    const rotated = await rotateKeys(test.store, await open('alice'));
    expect(rotated.current).toBe(2);
    expect(await open('alice')).toEqual(rotated);
    const old = issueWriterCredential(test.bundle, 'prod');
    for (const ring of [createCredentialRing(old), legacyRing(old)]) expect(await canWrite(ring)).toBe(false);
    for (const ring of [createCredentialRing(stolen), legacyRing(stolen)])
      expect(await captureErrorCode(() => requireCurrentMaintenanceKey(test.store, ring, warn))).toBe(
        'key.ended',
      );
    expect(await canWrite(createCredentialRing(issueWriterCredential(rotated, 'prod')))).toBe(true);
  });

  it('does not lock owners out of a later epoch or prevent another rotation', async () => {
    const rotated = await rotateKeys(test.store, await rotateKeys(test.store, test.bundle));
    await announceLegacy(test.bundle);
    expect(await decryptMasterKeysAsOwner({ ...test.store, warn }, ownerSecrets('alice'))).toEqual(rotated);
    expect(warned).toEqual([expect.stringContaining(epochAnnouncementName(2))]);
    const again = await rotateKeys(test.store, rotated);
    warned.length = 0;
    expect(await decryptMasterKeysAsOwner({ ...test.store, warn }, ownerSecrets('alice'))).toEqual(again);
    expect(warned).toEqual([]);
    expect(await canWrite(createOwnerRing(test.bundle))).toBe(false);
  });

  it('is named in the error if it cannot be deleted', async () => {
    await announceLegacy(test.bundle);
    const locked = new StorageError('storage.locked', 'it is locked');
    const storage = { ...test.storage, delete: () => Promise.reject(locked) };
    const error: unknown = await rotateKeys({ ...test.store, storage }, test.bundle).catch(
      (reason: unknown) => reason,
    );
    expect(error).toMatchObject({
      code: 'key.not-announced',
      message: expect.stringContaining('it is locked') as string,
      advice: expect.stringContaining(`Delete ${epochAnnouncementName(2)}`) as string,
    });
  });
});

describe('an epoch that an owner began with an earlier release', () => {
  it('can be opened by all owners, and ends the credentials of that release', async () => {
    await add('alice', test.bundle);
    const rotated = await rotateLegacy(test.bundle);
    expect(await open('alice')).toEqual(rotated);
    expect(await canWrite(legacyRing(issueWriterCredential(test.bundle, 'prod')))).toBe(false);
    expect(await canWrite(legacyRing(issueWriterCredential(rotated, 'prod')))).toBe(true);
    // Credentials from this release accept the announcement only after the next rotation signs it.
    const newer = createCredentialRing(issueWriterCredential(test.bundle, 'prod'));
    expect(await canWrite(newer)).toBe(true);
    await rotateKeys(test.store, rotated);
    expect(await canWrite(newer)).toBe(false);
  });

  it('has its lost key file restored from the root file copy in a cluster folder', async () => {
    await add('alice', test.bundle);
    const rotated = await rotateLegacy(test.bundle);
    await writeRootCopies(test.store, new Date());
    await lose('epoch-2', { copies: false });
    expect(await open('alice')).toEqual(rotated);
  });

  it('keeps revoked owners revoked', async () => {
    await add('carol', test.bundle);
    const rotated = await rotateLegacy(test.bundle, 'alice');
    const forged = addEpoch(addEpoch(test.bundle));
    await add('alice', forged);
    for (const each of [forged, addEpoch(test.bundle)]) {
      const bytes = await createEpochKeyFile(each, test.bundle);
      await test.storage.put(KEYS_PREFIX + keyFileName(`epoch-${each.current}`, bytes), bytes);
    }
    expect(await open('alice')).toEqual(rotated);
  });
});

it('a forgotten marker signed with a maintenance key of an ended epoch is ignored', async () => {
  const cluster = clusterByName(test.store, test.ring, 'prod');
  for (const kind of ['forgotten', 'pinned'] as const)
    await putMarkerUnlessValidExists(cluster, kind, REPORT, {}, new Date());
  const reader = (rotatedAt: Date) => ({
    ...cluster,
    ring: createOwnerRing(addEpoch(test.bundle, rotatedAt)),
  });
  const [before, after] = [reader(new Date()), reader(new Date(Date.now() - MINUTE))];
  expect((await readValidMarkers(before, 'forgotten', [REPORT])).size).toBe(1);
  const refused: string[] = [];
  const markers = await readValidMarkers(after, 'forgotten', [REPORT], (name) => refused.push(name));
  expect([markers.size, refused]).toEqual([0, [markerName(cluster.id, 'forgotten', REPORT)]]);
  // A pin only protects data, so it stays valid. It may merely look late because the store was moved.
  expect((await readValidMarkers(after, 'pinned', [REPORT])).size).toBe(1);
  // The invalid marker does not stop the new maintenance key from writing a valid one.
  expect(await putMarkerUnlessValidExists(after, 'forgotten', REPORT, {}, new Date())).toBe('created');
  expect((await readValidMarkers(after, 'forgotten', [REPORT])).size).toBe(1);
  expect(await putMarkerUnlessValidExists(after, 'forgotten', REPORT, {}, new Date())).toBe('exists');
});

it('the name of a key file shows whether it belongs to an epoch or to an owner', () => {
  expect(parseKeyFileEpoch(keyFileName('epoch-12', Buffer.of()))).toBe(12);
  for (const label of ['epoch-0', 'epoch-', 'epoch-1x', 'my-epoch-2']) {
    expect(parseKeyFileEpoch(keyFileName(label, Buffer.of()))).toBeUndefined();
  }
});
