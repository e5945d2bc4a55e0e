import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { listAttachmentNotes, listEncryptionKeyNotes, listRestoreWarnings } from './restore-notices.ts';

const plain = {
  proof: 'proven',
  source: 'cluster',
  encoding: 'rows',
  attachments: [],
  etcd: {},
} as unknown as SnapshotSummary;

const of = (fields: Partial<SnapshotSummary>) => ({ summary: { ...plain, ...fields } });

const nothing = { alarms: [], authEnabled: false };

describe('listRestoreWarnings', () => {
  it('has no warning for a verified snapshot', () => {
    expect(listRestoreWarnings(of({}), nothing)).toEqual([]);
  });

  it('warns that keys of the v2 API are not restored', () => {
    expect(listRestoreWarnings(of({ etcd: { ...plain.etcd, v2Data: 'keys' } }), nothing)).toEqual([
      expect.stringContaining('v2 API'),
    ]);
  });

  it('names the alarms that are restored, and how to disarm them', () => {
    const alarms = [
      { memberId: 'a1', alarm: 'NOSPACE' },
      { memberId: 'b2', alarm: 'CORRUPT' },
    ];
    const warnings = listRestoreWarnings(of({}), { ...nothing, alarms });
    expect(warnings).toHaveLength(2);
    expect(warnings[0]).toMatch(/NOSPACE of member a1.*etcdctl alarm disarm/);
    expect(warnings[1]).toMatch(
      /CORRUPT of member b2.*etcdctl alarm disarm.*an older one would only lose data/,
    );
    expect(listRestoreWarnings(of({ proof: 'mismatch' }), { ...nothing, alarms }).at(-1)).toContain(
      'Choose an older snapshot',
    );
  });

  it('warns about a snapshot of a corrupt cluster, and about an unverified one', () => {
    expect(listRestoreWarnings(of({ proof: 'mismatch', proofReason: 'm2 differs' }), nothing)).toEqual([
      expect.stringContaining('m2 differs'),
    ]);
    expect(listRestoreWarnings(of({ proof: 'unproven', proofReason: 'no quorum' }), nothing)).toEqual([
      expect.stringContaining('no quorum'),
    ]);
    expect(listRestoreWarnings(of({ proof: 'unproven', source: 'file' }), nothing)).toEqual([]);
  });

  it('warns that old passwords are restored', () => {
    expect(listRestoreWarnings(of({}), { ...nothing, authEnabled: true })).toEqual([
      expect.stringContaining('passwords are restored'),
    ]);
  });

  it('names the attached files', () => {
    const attachment = { name: 'pki/ca.crt', size: 1, mode: 0o600, sha256: '', chunks: [] };
    expect(listAttachmentNotes(of({ attachments: [attachment] }).summary)).toEqual([
      expect.stringMatching(/a file was attached \(pki\/ca\.crt\).*--attachments/),
    ]);
  });
});

describe('listEncryptionKeyNotes', () => {
  it('names the provider, the key and the resources that it encrypts', () => {
    const encrypted = [{ provider: 'aescbc', key: 'key1', resources: ['secrets', 'configmaps'], values: 7 }];
    expect(listEncryptionKeyNotes({ kubernetes: { keys: 9, encrypted } })).toEqual([
      expect.stringMatching(/7 values of secrets, configmaps.*aescbc, key key1/),
    ]);
    expect(listEncryptionKeyNotes({ kubernetes: undefined })).toEqual([]);
  });
});
