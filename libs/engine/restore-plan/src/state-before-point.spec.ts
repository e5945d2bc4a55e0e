import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { sampleSummary } from '@etcd-kloset/snapshot-io/testing';
import { describeAttachmentSource } from './state-before-point.ts';

/** Returns the notes for two snapshots in which one of two files has another digest. */
function listNotes(encrypted: boolean): readonly string[] {
  const open = (id: string, sha256: string): OpenedSnapshot => {
    const file = { size: 1, mode: 0o600, chunks: [], encrypted };
    const attachments = [
      { ...file, name: 'ca.key', sha256 },
      { ...file, name: 'sa.key', sha256: 'same' },
    ];
    return { summary: sampleSummary({ id, attachments }) } as OpenedSnapshot;
  };
  const earlier = { nearest: undefined, users: undefined, attachments: open('A', 'first') };
  return describeAttachmentSource(open('B', 'second'), earlier, undefined).notes;
}

describe('the note about attached files from before the restore point', () => {
  it('names the files that differ in the later snapshot', () => {
    expect(listNotes(false)).toEqual([
      expect.stringMatching(/These differ in the later snapshot B: ca\.key$/),
    ]);
  });

  it('names no encrypted file, whose digest changes with each encryption', () => {
    expect(listNotes(true)).toEqual([
      expect.stringMatching(/another encrypted copy of them, which may differ$/),
    ]);
  });
});
