import {
  addEpoch,
  createMasterBundle,
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import {
  verifyAndReadDefinition,
  readUnverifiedDefinition,
  buildSignedEnvelope,
} from './definition-envelope.ts';

const bundle = createMasterBundle();
const owner = createOwnerRing(bundle);
const writer = createCredentialRing(issueWriterCredential(bundle));
const maintenanceRing = createCredentialRing(issueMaintenanceCredential(bundle));
const ofProd = createCredentialRing(issueWriterCredential(bundle, 'prod'));
const definition = { name: 'prod', endpoints: ['a:1'] };

describe('a stored definition', () => {
  it.each([
    ['owner', owner],
    ['writer', writer],
  ])('written by the %s is verified by every key that covers the cluster', (_, ring) => {
    const rawEnvelope = buildSignedEnvelope(ring, 'prod', definition);
    for (const reader of [owner, writer, maintenanceRing, ofProd]) {
      expect(verifyAndReadDefinition(reader, 'prod', rawEnvelope)).toEqual(definition);
    }
  });

  it('written by a single-cluster key is verified only by that key', () => {
    const rawEnvelope = buildSignedEnvelope(ofProd, 'prod', definition);
    expect(verifyAndReadDefinition(ofProd, 'prod', rawEnvelope)).toEqual(definition);
    for (const reader of [owner, writer, maintenanceRing])
      expect(verifyAndReadDefinition(reader, 'prod', rawEnvelope)).toBeUndefined();
    // Using the cluster MAC as the store MAC does not work either.
    expect(
      verifyAndReadDefinition(writer, 'prod', { ...rawEnvelope, store: rawEnvelope.cluster }),
    ).toBeUndefined();
  });

  it('is bound to its cluster, store and text', () => {
    const rawEnvelope = buildSignedEnvelope(writer, 'prod', definition);
    const elsewhere = createCredentialRing(issueWriterCredential(createMasterBundle()));
    expect(verifyAndReadDefinition(writer, 'test', rawEnvelope)).toBeUndefined();
    expect(verifyAndReadDefinition(elsewhere, 'prod', rawEnvelope)).toBeUndefined();
    const changed = { ...rawEnvelope, text: rawEnvelope.text.replace('a:1', 'b:1') };
    expect(verifyAndReadDefinition(writer, 'prod', changed)).toBeUndefined();
    expect(readUnverifiedDefinition(changed)).toEqual({ name: 'prod', endpoints: ['b:1'] });
  });

  it('survives a key rotation, and a newer epoch is distinguished from a forgery', () => {
    const newer = createCredentialRing(issueWriterCredential(addEpoch(bundle)));
    expect(verifyAndReadDefinition(newer, 'prod', buildSignedEnvelope(writer, 'prod', definition))).toEqual(
      definition,
    );
    const call = () =>
      verifyAndReadDefinition(writer, 'prod', buildSignedEnvelope(newer, 'prod', definition));
    expect(call).toThrow(expect.objectContaining({ code: 'key.epoch' }) as Error);
  });

  it.each([
    undefined,
    null,
    'x',
    {},
    definition,
    { v: 2, epoch: 1, text: '{}', cluster: '' },
    { v: 1, epoch: 1, text: '{', cluster: '' },
  ])('is not accepted if its envelope is %j', (rawEnvelope) => {
    expect(verifyAndReadDefinition(writer, 'prod', rawEnvelope)).toBeUndefined();
    expect(readUnverifiedDefinition(rawEnvelope)).toBeUndefined();
  });
});
