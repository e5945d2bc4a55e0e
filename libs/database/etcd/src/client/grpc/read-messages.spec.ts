import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { readMessages } from './read-messages.ts';

const MOST = 1000;

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function read(parts: Iterable<Buffer>): Promise<Buffer[]> {
  const messages: Buffer[] = [];
  for await (const message of readMessages(Readable.from(parts), MOST)) messages.push(message);
  return messages;
}

describe('the messages of a stream', () => {
  it('are the same however the stream is split into chunks', async () => {
    const message = fc.uint8Array({ maxLength: 100 });
    const length = fc.integer({ min: 1, max: 40 });
    await fc.assert(
      fc.property(fc.array(message), fc.array(length, { minLength: 1 }), async (messages, lengths) => {
        const stream = Buffer.concat(messages.map(framed));
        const parts: Buffer[] = [];
        for (let at = 0; at < stream.length; at += lengths[(parts.length - 1) % lengths.length]!) {
          parts.push(stream.subarray(at, at + lengths[parts.length % lengths.length]!));
        }
        expect(await read(parts)).toEqual(messages.map((each) => Buffer.from(each)));
      }),
    );
  });

  it('are not copied if they arrive in one chunk', async () => {
    const part = Buffer.concat([framed(Buffer.from('one')), framed(Buffer.from('two'))]);
    expect((await read([part])).map(({ buffer }) => buffer)).toEqual([part.buffer, part.buffer]);
  });

  it('end when the stream fails', async () => {
    function* breaking(): Generator<Buffer> {
      yield Buffer.concat([framed(Buffer.from('one')), framed(Buffer.from('two')).subarray(0, 6)]);
      throw new Error('the connection is gone');
    }
    expect(await read(breaking())).toEqual([Buffer.from('one')]);
  });

  it.each([
    ['is compressed', Buffer.from([1, 0, 0, 0, 1, 0]), 'etcd.bad-response'],
    ['exceeds the size limit', framed(Buffer.alloc(MOST + 1)), 'etcd.too-much'],
  ])('are refused when one %s', async (_, part, code) => {
    await expect(read([part])).rejects.toMatchObject({ code });
  });
});
