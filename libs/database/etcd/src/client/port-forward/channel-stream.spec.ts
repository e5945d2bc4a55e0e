import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import fc from 'fast-check';
import { ChannelStream } from './channel-stream.ts';

const PORT = [0x4b, 0x09];
const CLOSE = Buffer.from([0x88, 0]);

function frame(firstByte: number, payload: Uint8Array | readonly number[]): Buffer {
  const { length } = payload;
  const lengthBytes =
    length < 126
      ? [length]
      : length < 0x10000
        ? [126, length >> 8, length]
        : [127, 0, 0, 0, 0, 0, length >> 16, length >> 8, length];
  return Buffer.concat([Buffer.from([firstByte, ...lengthBytes]), Buffer.from(payload)]);
}

const message = (channel: number, data: Uint8Array | readonly number[]): Buffer =>
  frame(0x82, Buffer.concat([Buffer.of(channel), Buffer.from(data)]));

class FakeSocket extends Duplex {
  setTimeout = (): this => this;
  setNoDelay = (): this => this;
  unref = (): this => this;
}

function open(): { stream: ChannelStream; socket: Duplex; sent: Buffer[] } {
  const sent: Buffer[] = [];
  const socket = new FakeSocket({
    read: () => undefined,
    write(bytes: Buffer, _encoding, done) {
      sent.push(bytes);
      done();
    },
  });
  return {
    stream: new ChannelStream(socket, (text) => new Error(`runtime: ${text}`)),
    socket,
    sent,
  };
}

describe('a forwarded port', () => {
  afterEach(() => jest.useRealTimers());

  it('yields the same data however the messages are fragmented and their bytes are split', async () => {
    const lengths = fc.array(fc.constantFrom(0, 1, 124, 125, 126, 65_534, 65_535, 70_000), { maxLength: 4 });
    const splits = fc.array(fc.constantFrom(1, 2, 3, 9, 5000), { maxLength: 60 });
    await fc.assert(
      fc.asyncProperty(lengths, splits, fc.boolean(), async (messageLengths, partLengths, isFragmented) => {
        const parts = messageLengths.map((length, index) => Buffer.alloc(length, `part ${index}`));
        const frames = parts.flatMap((part) =>
          isFragmented
            ? [frame(0x02, []), frame(0x00, [0]), frame(0x89, [1, 2]), frame(0x80, part)]
            : message(0, part),
        );
        let bytes = Buffer.concat([message(0, PORT), message(1, PORT), ...frames, CLOSE]);
        const { stream, socket } = open();
        const received = buffer(stream);
        for (const length of partLengths) {
          socket.push(bytes.subarray(0, length));
          bytes = bytes.subarray(length);
        }
        socket.push(bytes);
        expect((await received).equals(Buffer.concat(parts))).toBe(true);
      }),
    );
  });

  it('stops reading from the socket while nothing reads its data', async () => {
    const { stream, socket } = open();
    socket.push(message(0, PORT));
    for (let count = 0; count < 100; count++) socket.push(message(0, Buffer.alloc(32_768)));
    socket.push(CLOSE);
    await nextTurn();
    expect(stream.bytesRead).toBeLessThan(4 * 32_768);
    expect(await buffer(stream)).toHaveLength(100 * 32_768);
  });

  it('sends empty messages while it is open, so that the idle timeout of the runtime never ends it', () => {
    jest.useFakeTimers();
    const { stream, sent } = open();
    jest.advanceTimersByTime(60_000);
    stream.destroy();
    jest.advanceTimersByTime(60_000);
    expect(sent.map((bytes) => bytes.toString('hex', 0, 2))).toEqual(['8280', '8280', '8280', '8882']);
  });

  it("fails with the runtime's text if the port could not be opened", async () => {
    const { stream, socket } = open();
    socket.push(Buffer.concat([message(0, PORT), message(1, PORT), message(1, Buffer.from('no')), CLOSE]));
    await expect(buffer(stream)).rejects.toThrow('runtime: no');
  });

  it('fails if the peer sends no WebSocket frames', async () => {
    const { stream, socket } = open();
    socket.push(Buffer.from([0x82, 0xff, 0, 0]));
    expect(String(await once(stream, 'error'))).toContain('invalid WebSocket frame');
  });
});
