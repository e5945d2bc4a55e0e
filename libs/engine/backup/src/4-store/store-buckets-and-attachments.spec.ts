import { hash } from 'node:crypto';
import {
  ATTACHMENT_BLOCK_SIZE,
  decodeBlocksPayload,
  listClusterObjects,
  readEncryptedChunk,
} from '@etcd-kloset/kloset';
import { type AttachmentFile, decryptAndDecompressChunk } from '@etcd-kloset/snapshot-io';
import { makeTestStore, sampleSummary, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { storeAttachments } from './store-buckets-and-attachments.ts';
import { type Parent } from './parent-snapshot.ts';

describe('attachments of a snapshot', () => {
  let test: TestStore;
  beforeEach(async () => (test = await makeTestStore()));
  afterEach(() => test.remove());

  const asParent = async (changes: Partial<Parent> = {}): Promise<Parent> => {
    const listing = await listClusterObjects(test.cluster);
    return {
      listing,
      summary: undefined,
      map: undefined,
      chunks: [],
      intactChunks: listing.chunks,
      ...changes,
    };
  };
  const file = (name: string, bytes: Buffer, mode = 0o600): AttachmentFile => ({ name, bytes, mode });

  /** Reads an attachment back from its chunks. */
  async function content(chunks: readonly string[]): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (const digest of chunks) {
      const { kind, index, values } = decryptAndDecompressChunk({
        kind: 'open',
        bytes: await readEncryptedChunk(test.cluster, digest),
        digest,
        name: digest,
        store: test.ring.store,
        cluster: test.cluster.id,
        privateKeys: [[1, test.ring.dataPrivateKey(1)]],
      });
      expect(kind).toBe('blocks');
      const [block, ...more] = decodeBlocksPayload(index, values);
      expect([block!.number, more.length]).toEqual([parts.length, 0]);
      parts.push(block!.bytes);
    }
    return Buffer.concat(parts);
  }

  it('are stored encrypted, in several chunks if they are long, and can be read back', async () => {
    const long = Buffer.from(
      Uint32Array.from({ length: ATTACHMENT_BLOCK_SIZE / 4 + 3 }, (_, i) => i * 7).buffer,
    );
    const files = [file('a', Buffer.from('text')), file('empty', Buffer.alloc(0)), file('long', long, 0o444)];
    const { attachments, sizes, added } = await storeAttachments(test.cluster, files, await asParent());
    expect(attachments.map(({ name, size, mode, chunks }) => [name, size, mode, chunks.length])).toEqual([
      ['a', 4, 0o600, 1],
      ['empty', 0, 0o600, 0],
      ['long', long.length, 0o444, 2],
    ]);
    for (const [i, { sha256, chunks }] of attachments.entries()) {
      const bytes = await content(chunks);
      expect(bytes.equals(files[i]!.bytes)).toBe(true);
      expect(sha256).toBe(hash('sha256', bytes));
    }
    const listed = (await listClusterObjects(test.cluster)).chunks;
    expect(sizes).toEqual(listed);
    expect(added).toBe([...listed.values()].reduce((sum, size) => sum + size, 0));
  });

  it('are not stored again if the parent has them, even if their mode has changed', async () => {
    const first = await storeAttachments(test.cluster, [file('a', Buffer.from('text'))], await asParent());
    const summary = sampleSummary({ attachments: first.attachments });
    const same = await storeAttachments(
      test.cluster,
      [file('a', Buffer.from('text'), 0o644)],
      await asParent({ summary }),
    );
    expect(same).toEqual({
      attachments: [{ ...first.attachments[0]!, mode: 0o644 }],
      sizes: first.sizes,
      added: 0,
    });
    expect((await listClusterObjects(test.cluster)).chunks.size).toBe(1);
  });

  it('record their current path and link target', async () => {
    const whole = { ...file('etc/a', Buffer.from('text')), wholePath: true, linkTo: 'b' };
    const first = await storeAttachments(test.cluster, [whole], await asParent());
    expect(first.attachments[0]).toMatchObject({ wholePath: true, linkTo: 'b' });
    const summary = sampleSummary({ attachments: first.attachments });
    const again = await storeAttachments(
      test.cluster,
      [{ ...whole, linkTo: undefined }],
      await asParent({ summary }),
    );
    expect([again.added, again.attachments[0]!.linkTo]).toEqual([0, undefined]);
  });

  it('are stored again if their content or name has changed, or their chunk is not reusable', async () => {
    const first = await storeAttachments(test.cluster, [file('a', Buffer.from('text'))], await asParent());
    const summary = sampleSummary({ attachments: first.attachments });
    for (const each of [file('a', Buffer.from('Text')), file('b', Buffer.from('text'))]) {
      const { added } = await storeAttachments(test.cluster, [each], await asParent({ summary }));
      expect(added).toBeGreaterThan(0);
    }
    const corrupt = await asParent({ summary, intactChunks: new Map() });
    const again = await storeAttachments(test.cluster, [file('a', Buffer.from('text'))], corrupt);
    expect(again.added).toBeGreaterThan(0);
    expect((await content(again.attachments[0]!.chunks)).toString()).toBe('text');
  });
});
