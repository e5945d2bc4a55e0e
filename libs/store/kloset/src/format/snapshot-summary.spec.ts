import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { decodeSummary, encodeSummary, type SnapshotSummary } from './snapshot-summary.ts';

const encodeJson = (json: unknown): Uint8Array => Buffer.from(JSON.stringify(json));

describe('the summary of a snapshot', () => {
  it('round-trips with and without its optional fields', () => {
    expect(decodeSummary(encodeSummary(sampleSummary()))).toEqual(sampleSummary());
    const full: SnapshotSummary = {
      ...sampleSummary(),
      opaqueReason: 'why',
      proof: 'mismatch',
      proofReason: 'they differ',
      parent: '20261124t193145123z-9f86d081',
      labels: { 'a b': 'ü', __proto: '1' },
      attachments: [{ name: 'pki/ca.crt', size: 10, mode: 0o600, sha256: 'ab', chunks: ['cd'] }],
      kubernetes: {
        keys: 5,
        prefixes: ['/registry'],
        encrypted: [{ provider: 'aescbc', key: 'k', resources: ['secrets'], values: 2 }],
      },
      hashKV: [
        {
          member: 'm',
          memberId: '1',
          revision: 5,
          compactRevision: 2,
          hash: 2 ** 32 - 1,
          equal: true,
          source: true,
        },
      ],
      warnings: ['one'],
    };
    expect(decodeSummary(encodeSummary(full))).toEqual(full);
  });

  it('is not written if it is too large for readers to parse', async () => {
    const attached = { name: 'pki/ca.crt', size: 10, mode: 0o600, sha256: 'ab'.repeat(32), chunks: ['cd'] };
    const withFiles = (count: number) => sampleSummary({ attachments: Array(count).fill(attached) });
    expect(decodeSummary(encodeSummary(withFiles(100_000))).attachments).toHaveLength(100_000);
    expect(await captureErrorCode(() => encodeSummary(withFiles(200_000)))).toBe('object.malformed');
  });

  it('drops unknown fields when it is read', () => {
    expect(decodeSummary(encodeJson({ ...sampleSummary(), later: 1 }))).toEqual(sampleSummary());
  });

  it('is rejected, with the name of the field, if a field is missing or invalid', async () => {
    for (const field of Object.keys(sampleSummary())) {
      const { [field as 'id']: _, ...rest } = sampleSummary();
      expect([field, await captureErrorCode(() => decodeSummary(encodeJson(rest)))]).toEqual([
        field,
        'object.malformed',
      ]);
      const wrong = { ...sampleSummary(), [field]: field === 'format' ? 'x' : null };
      expect([field, await captureErrorCode(() => decodeSummary(encodeJson(wrong)))]).toEqual([
        field,
        'object.malformed',
      ]);
    }
    expect(() => decodeSummary(encodeJson({ ...sampleSummary(), revision: -1 }))).toThrow(/revision/);
    expect(() => decodeSummary(encodeJson({ ...sampleSummary(), time: 'yesterday' }))).toThrow(/time/);
    expect(() => decodeSummary(encodeJson({ ...sampleSummary(), rows: { total: 0.5, new: 0 } }))).toThrow(
      /rows\.total/,
    );
  });

  it.each([
    ['invalid JSON', Buffer.from('{"format":1')],
    ['invalid UTF-8', Buffer.of(0xff, 0xfe)],
    ['empty', Buffer.alloc(0)],
    ['null', encodeJson(null)],
    ['a number', encodeJson(1)],
    ['a list', encodeJson([])],
    ['an older format', encodeJson({ ...sampleSummary(), format: 0 })],
  ])('is rejected if it is %s', async (_, bytes) => {
    expect(await captureErrorCode(() => decodeSummary(bytes))).toBe('object.malformed');
  });

  it('is reported as a newer format before its fields are validated', async () => {
    expect(await captureErrorCode(() => decodeSummary(encodeJson({ format: 2 })))).toBe('store.newer-format');
  });
});
