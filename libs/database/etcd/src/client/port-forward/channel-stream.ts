/*
 * One forwarded port in Kubernetes' WebSocket protocol `v4.channel.k8s.io`.
 *
 * The frames are those of RFC 6455. The first byte of each message is its channel: 0 for the data, and 1 for an error
 * text of the container runtime. The runtime begins each channel with the port number in two bytes.
 */
import { randomBytes } from 'node:crypto';
import { Duplex } from 'node:stream';

interface UpgradedSocket extends Duplex {
  setTimeout(ms: number): this;
  setNoDelay(isOn: boolean): unknown;
  unref(): unknown;
}

export const CHANNEL_PROTOCOL = 'v4.channel.k8s.io';

const OPCODE = { continuation: 0, binary: 2, close: 8, ping: 9, pong: 10 } as const;
const DATA_CHANNEL = 0;
const ERROR_CHANNEL = 1;
const PORT_BYTES = 2;
const MAX_CONTROL_BYTES = 125;
const MAX_ERROR_LENGTH = 2000;
const NO_BYTES: Buffer = Buffer.alloc(0);
/** The status 1000 of a close frame. */
const NORMAL_CLOSURE = Buffer.from([0x03, 0xe8]);

/**
 * The container runtime closes a stream without messages after its idle timeout, and load balancers after a minute or
 * less. An empty message resets both timeouts, whereas the runtime does not count a ping.
 */
const KEEP_ALIVE_MS = 20_000;
/** How long the peer has to close its side. An orderly close keeps errors out of the logs of the control plane. */
const CLOSE_MS = 1000;

/** Payloads are passed on as they arrive, and a slow reader pauses the socket, so no message is held in memory. */
export class ChannelStream extends Duplex {
  bytesRead = 0;
  readonly #socket: UpgradedSocket;
  readonly #createRuntimeError: (text: string) => Error;
  readonly #keepAliveTimer: NodeJS.Timeout;
  readonly #portBytesLeftByChannel = [PORT_BYTES, PORT_BYTES];
  /** The start of a frame header or a control frame whose end has not arrived. */
  #incompleteFrame = NO_BYTES;
  #payloadBytesLeft = 0;
  /** Undefined until the first byte of a message has arrived. */
  #channel: number | undefined;
  #errorText = '';
  #hasPeerClosed = false;

  /**
   * @param socket a connection that has been upgraded to {@link CHANNEL_PROTOCOL}
   * @param createRuntimeError creates the stream's error if the runtime cannot connect to the port
   */
  constructor(socket: UpgradedSocket, createRuntimeError: (text: string) => Error) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#createRuntimeError = createRuntimeError;
    this.#keepAliveTimer = setInterval(() => this.#send(OPCODE.binary, NO_BYTES), KEEP_ALIVE_MS).unref();
    socket.setTimeout(0).setNoDelay(true);
    socket.on('data', (bytes: Buffer) => this.#readFrames(bytes));
    socket.on('error', (error) => this.destroy(error));
    socket.on('close', () => this.#endReading());
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(data: Buffer, _encoding: string, done: () => void): void {
    this.#send(OPCODE.binary, Buffer.concat([Buffer.of(DATA_CHANNEL), data]), done);
  }

  /** The protocol cannot close only one direction. */
  override _final(done: () => void): void {
    this.#closeSocket();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#closeSocket();
    this.#socket.resume();
    done(error);
  }

  #readFrames(received: Buffer): void {
    let bytes =
      this.#incompleteFrame.length === 0 ? received : Buffer.concat([this.#incompleteFrame, received]);
    while (bytes.length > 0 && !this.#hasPeerClosed && !this.destroyed) {
      const usedBytes = this.#payloadBytesLeft > 0 ? this.#readPayload(bytes) : this.#readHeader(bytes);
      if (usedBytes === 0) break;
      bytes = bytes.subarray(usedBytes);
    }
    this.#incompleteFrame = this.#hasPeerClosed || this.destroyed ? NO_BYTES : bytes;
  }

  /** Reads the header of a data frame, or a whole control frame. @returns its length, or 0 if it is incomplete */
  #readHeader(bytes: Buffer): number {
    if (bytes.length < 2) return 0;
    const [opcode, shortLength] = [bytes[0]! & 0x0f, bytes[1]!];
    const isControlFrame = opcode >= OPCODE.close;
    // A server never sets the mask bit, which is the highest bit of the length.
    if (shortLength > (isControlFrame ? MAX_CONTROL_BYTES : 127)) {
      this.destroy(new Error('the API server sent an invalid WebSocket frame'));
      return 0;
    }
    if (isControlFrame) {
      if (bytes.length < 2 + shortLength) return 0;
      if (opcode === OPCODE.ping) this.#send(OPCODE.pong, bytes.subarray(2, 2 + shortLength));
      if (opcode === OPCODE.close) this.#endReading();
      return 2 + shortLength;
    }
    const headerLength = shortLength === 127 ? 10 : shortLength === 126 ? 4 : 2;
    if (bytes.length < headerLength) return 0;
    if (shortLength === 127) this.#payloadBytesLeft = Number(bytes.readBigUInt64BE(2));
    else this.#payloadBytesLeft = shortLength === 126 ? bytes.readUInt16BE(2) : shortLength;
    if (opcode !== OPCODE.continuation) this.#channel = undefined;
    return headerLength;
  }

  /** @returns the number of bytes that belong to the current frame */
  #readPayload(bytes: Buffer): number {
    const length = Math.min(bytes.length, this.#payloadBytesLeft);
    this.#payloadBytesLeft -= length;
    const start = this.#channel === undefined ? 1 : 0;
    const channel = (this.#channel ??= bytes[0]!);
    if (channel !== DATA_CHANNEL && channel !== ERROR_CHANNEL) return length;
    const portBytes = Math.min(this.#portBytesLeftByChannel[channel]!, length - start);
    this.#portBytesLeftByChannel[channel]! -= portBytes;
    const payload = bytes.subarray(start + portBytes, length);
    if (channel === ERROR_CHANNEL)
      this.#errorText = (this.#errorText + payload.toString()).slice(0, MAX_ERROR_LENGTH);
    else if (payload.length > 0) {
      this.bytesRead += payload.length;
      if (!this.push(payload)) this.#socket.pause();
    }
    return length;
  }

  #endReading(): void {
    if (this.#hasPeerClosed) return;
    this.#hasPeerClosed = true;
    this.#closeSocket();
    // If the member has sent anything, such as a TLS alert, that explains more than the runtime's error.
    if (this.#errorText !== '' && this.bytesRead === 0)
      this.destroy(this.#createRuntimeError(this.#errorText));
    else this.push(null);
  }

  /** A failed write is not reported here, because the socket then closes, and the reader learns the reason. */
  #send(opcode: number, payload: Buffer, done?: () => void): void {
    if (this.#socket.writable) this.#socket.write(encodeFrame(opcode, payload), () => done?.());
    else done?.();
  }

  #closeSocket(): void {
    clearInterval(this.#keepAliveTimer);
    if (this.#socket.writable) this.#socket.end(encodeFrame(OPCODE.close, NORMAL_CLOSURE));
    this.#socket.unref();
    setTimeout(() => this.#socket.destroy(), CLOSE_MS).unref();
  }
}

/** A client must mask its frames. */
function encodeFrame(opcode: number, payload: Buffer): Buffer {
  const { length } = payload;
  const header = Buffer.alloc(length > 0xffff ? 10 : length > 125 ? 4 : 2);
  header[0] = 0x80 | opcode;
  header[1] = 0x80 | (length > 0xffff ? 127 : Math.min(length, 126));
  if (header.length === 10) header.writeBigUInt64BE(BigInt(length), 2);
  if (header.length === 4) header.writeUInt16BE(length, 2);
  const mask = randomBytes(4);
  return Buffer.concat([header, mask, payload.map((byte, index) => byte ^ mask[index % 4]!)]);
}
