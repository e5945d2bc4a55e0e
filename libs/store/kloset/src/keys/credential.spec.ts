import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { createSectionDecrypter, encryptSections } from '../objects/chunk-object.ts';
import { verifySignature, signInContext } from '../crypto/signature.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { createCredentialRing, issueMaintenanceCredential, issueWriterCredential } from './credential.ts';
import { type KeyRing } from './key-ring.ts';
import { addEpoch, createMasterBundle, createOwnerRing } from './master-bundle.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';

const bundle = createMasterBundle();
const owner = createOwnerRing(bundle);
const writer = createCredentialRing(issueWriterCredential(bundle));
const prodWriter = createCredentialRing(issueWriterCredential(bundle, 'prod'));
const maintenanceRing = createCredentialRing(issueMaintenanceCredential(bundle));
const prod = owner.getClusterId('prod');
const test = owner.getClusterId('test');

const contextIn = (cluster: string, kind: string, epoch = 1): ObjectContext => ({
  format: 1,
  store: bundle.store,
  cluster,
  kind,
  id: 'x',
  epoch,
});

describe('the key roles', () => {
  it('derive the same folder id for a cluster in every epoch', () => {
    const rotated = createOwnerRing(addEpoch(bundle));
    for (const ring of [owner, writer, prodWriter, maintenanceRing, rotated]) {
      expect(ring.getClusterId('prod')).toBe(prod);
    }
    expect(prod).toMatch(/^[0-9a-f]{32}$/);
    expect(test).not.toBe(prod);
  });

  it('can all decrypt a cluster’s metadata, except for writers of other clusters', async () => {
    const context = contextIn(prod, 'snapshot');
    const rings = [owner, writer, prodWriter, maintenanceRing];
    for (const from of rings) {
      const ciphertext = encryptMetadata({ key: from.metadataKey(prod, 1), context }, Buffer.from('record'));
      for (const to of rings) {
        const plain = decryptMetadata({ key: to.metadataKey(prod, 1), context }, ciphertext);
        expect(Buffer.from(plain).toString()).toBe('record');
      }
      const testWriter = createCredentialRing(issueWriterCredential(bundle, 'test'));
      expect(await captureErrorCode(() => testWriter.metadataKey(prod, 1))).toBe('key.wrong-cluster');
      const wrongKey = testWriter.metadataKey(test, 1);
      expect(await captureErrorCode(() => decryptMetadata({ key: wrongKey, context }, ciphertext))).toBe(
        'seal.does-not-open',
      );
    }
  });

  it('let owners and writers encrypt chunks, but only owners decrypt them', async () => {
    const context = contextIn(prod, 'chunk');
    for (const from of [owner, writer, prodWriter]) {
      const { enc, ciphertexts } = encryptSections(from.dataPublicKey(1), context, [
        { plain: Buffer.from('rows') },
      ]);
      const opener = createSectionDecrypter(owner.dataPrivateKey(1), enc, context, 1);
      expect(Buffer.from(opener.decrypt(0, ciphertexts[0]!)).toString()).toBe('rows');
    }
    for (const ring of [writer, prodWriter, maintenanceRing]) {
      expect(await captureErrorCode(() => ring.dataPrivateKey(1))).toBe('key.needs-owner');
    }
  });

  it('let only owner and maintenance keys sign markers, and every key verify them', async () => {
    const context = contextIn(prod, 'forgotten');
    for (const from of [owner, maintenanceRing]) {
      const signature = signInContext(from.maintenancePrivateKey(1), context, Buffer.from('old'));
      for (const to of [owner, writer, prodWriter, maintenanceRing]) {
        const check = (): unknown =>
          verifySignature(to.maintenancePublicKey(1), context, Buffer.from('old'), signature);
        expect(await captureErrorCode(check)).toBe('it did not fail');
      }
    }
    expect(await captureErrorCode(() => writer.maintenancePrivateKey(1))).toBe('key.needs-keeper');
    expect(await captureErrorCode(() => prodWriter.maintenancePrivateKey(1))).toBe('key.needs-keeper');
  });

  it('give the row hash key to owners and writers, but not to maintenance keys', async () => {
    expect(writer.rowHashKey(prod, 1)).toEqual(owner.rowHashKey(prod, 1));
    expect(prodWriter.rowHashKey(prod, 1)).toEqual(owner.rowHashKey(prod, 1));
    expect(await captureErrorCode(() => maintenanceRing.rowHashKey(prod, 1))).toBe('key.needs-writer');
    expect(await captureErrorCode(() => maintenanceRing.dataPublicKey(1))).toBe('key.needs-writer');
  });

  it('restrict a single-cluster writer to its cluster', async () => {
    expect(prodWriter.clusterOnly).toEqual({ id: prod, name: 'prod' });
    expect(await captureErrorCode(() => prodWriter.getClusterId('test'))).toBe('key.wrong-cluster');
    expect(await captureErrorCode(() => prodWriter.metadataKey(test, 1))).toBe('key.wrong-cluster');
    expect(await captureErrorCode(() => prodWriter.rowHashKey(test, 1))).toBe('key.wrong-cluster');
    expect(await captureErrorCode(() => prodWriter.metadataKey(undefined, 1))).toBe('key.wrong-cluster');
  });

  it('give a single-cluster writer no key from which other clusters’ keys can be derived', () => {
    const credential = JSON.stringify(issueWriterCredential(bundle, 'prod'));
    for (const secret of [bundle.nameKey, bundle.epochs[0]!.metadataKey, bundle.epochs[0]!.idKey]) {
      expect(credential).not.toContain(JSON.stringify(secret));
    }
    expect(JSON.stringify(issueWriterCredential(bundle))).toContain(JSON.stringify(bundle.nameKey));
  });

  it('never put the owner’s secrets into a credential', () => {
    const { storeSecret, epochs } = bundle;
    const { dataPrivateKey, keeperKey } = epochs[0]!;
    const holds = (credential: unknown, key: Uint8Array): boolean =>
      JSON.stringify(credential).includes(JSON.stringify(key));
    for (const credential of [
      issueWriterCredential(bundle),
      issueWriterCredential(bundle, 'prod'),
      issueMaintenanceCredential(bundle),
    ]) {
      expect(holds(credential, dataPrivateKey)).toBe(false);
      expect(holds(credential, storeSecret)).toBe(false);
      expect(holds(credential, keeperKey)).toBe(credential.role === 'keeper');
    }
  });

  it('return the same array for a key each time, so that parsed keys can be cached', () => {
    const gets: ((ring: KeyRing) => Uint8Array)[] = [
      (ring) => ring.dataPublicKey(1),
      (ring) => ring.metadataKey(prod, 1),
    ];
    for (const get of gets) {
      for (const ring of [owner, writer, prodWriter]) expect(get(ring)).toBe(get(ring));
    }
    expect(owner.metadataKey(prod, 1)).not.toEqual(owner.metadataKey(test, 1));
  });
});

describe('a rotation', () => {
  const rotated = addEpoch(bundle);

  it('keeps older objects readable for the owner and for new credentials', () => {
    const context = contextIn(prod, 'table');
    const ciphertext = encryptMetadata({ key: writer.metadataKey(prod, 1), context }, Buffer.from('table'));
    const chunk = encryptSections(writer.dataPublicKey(1), context, [{ plain: Buffer.from('rows') }]);
    const after = createOwnerRing(rotated);
    expect(after.epoch).toBe(2);
    const opener = createSectionDecrypter(after.dataPrivateKey(1), chunk.enc, context, 1);
    expect(Buffer.from(opener.decrypt(0, chunk.ciphertexts[0]!)).toString()).toBe('rows');
    for (const ring of [
      createCredentialRing(issueWriterCredential(rotated)),
      createCredentialRing(issueWriterCredential(rotated, 'prod')),
      createCredentialRing(issueMaintenanceCredential(rotated)),
    ]) {
      expect(ring.epochs.map(({ epoch }) => epoch)).toEqual([1, 2]);
      const plain = decryptMetadata({ key: ring.metadataKey(prod, 1), context }, ciphertext);
      expect(Buffer.from(plain).toString()).toBe('table');
    }
  });

  it('prevents old credentials from reading new objects', async () => {
    for (const ring of [writer, prodWriter, maintenanceRing]) {
      expect(await captureErrorCode(() => ring.metadataKey(prod, 2))).toBe('key.epoch');
      expect(await captureErrorCode(() => ring.maintenancePublicKey(2))).toBe('key.epoch');
    }
    const context = contextIn(prod, 'table', 2);
    const ciphertext = encryptMetadata(
      { key: createOwnerRing(rotated).metadataKey(prod, 2), context },
      Buffer.of(1),
    );
    const open = (): unknown => decryptMetadata({ key: writer.metadataKey(prod, 1), context }, ciphertext);
    expect(await captureErrorCode(open)).toBe('seal.does-not-open');
  });

  it('reports key.epoch for an epoch that does not exist', async () => {
    expect(await captureErrorCode(() => owner.dataPrivateKey(0))).toBe('key.epoch');
  });
});
