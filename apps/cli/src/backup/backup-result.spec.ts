import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type Report } from '../output/report.ts';
import { collectLabels, printEncryptionKeyNotes } from './backup-result.ts';

describe('a backup', () => {
  it('accepts a repeated label only with the same value', () => {
    expect(
      collectLabels([
        ['a', '1'],
        ['b', '2'],
        ['a', '1'],
      ]),
    ).toEqual({ a: '1', b: '2' });
    const twice = (): unknown =>
      collectLabels([
        ['a', '1'],
        ['a', '2'],
      ]);
    expect(twice).toThrow('given twice');
  });

  it('names the Kubernetes encryption key that a restore needs, and how to attach it', () => {
    const kubernetes = {
      keys: 5,
      encrypted: [{ provider: 'kms', key: 'k1', resources: ['secrets'], values: 2 }],
    };
    const notes: string[] = [];
    const summary = { attachments: [], kubernetes } as unknown as SnapshotSummary;
    printEncryptionKeyNotes(summary, { note: (sentence) => void notes.push(sentence) } as Report);
    expect(notes).toEqual([expect.stringMatching(/provider kms, key k1.*--attach/)]);
  });
});
