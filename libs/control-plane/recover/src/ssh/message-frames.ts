/*
 * The protocol between the operator's machine and the agent that it starts on each host, over the standard streams of ssh.
 * A frame is two lengths (32 bits each), a JSON document, and the binary values that the document refers to.
 */

import { type HostReport } from '../host-context.ts';

/** Raise this when a message changes. The agent may come from another build: see `--ssh-program`. */
export const PROTOCOL = 5;

/** The agent writes this line before its first frame. */
export const AGENT_GREETING = 'agent';

/** The prefix of every handshake line, which distinguishes it from the output of a login script. */
export const MARKER = 'etcd-kloset:';

/** The operator's side sends a ping this often. The agent ends after {@link MISSED_PINGS} silent intervals, which frees the host. */
export const PING_MS = 5000;
export const MISSED_PINGS = 6;

export type Request =
  { readonly id: number; readonly operation: string; readonly argument: unknown } | { readonly ping: true };

export type Reply =
  | { readonly id: number; readonly result?: unknown }
  | { readonly id: number; readonly error: { code: string; message: string; advice: string | null } }
  | { readonly report: keyof HostReport; readonly text: string };

const HEADER_BYTES = 8;
/** The size limit for a frame. The largest messages carry attached files, which total at most 64 MiB. */
const MAX_FRAME_BYTES = 128 * 1024 * 1024;

/** Encodes JSON values, dates and byte arrays. */
export function encodeFrame(message: Request | Reply): Uint8Array[] {
  const byteArrayPayloads: Uint8Array[] = [];
  let binarySectionLength = 0;
  // Encode values before calling JSON.stringify. A replacer would run too late, after a Buffer's toJSON has copied the
  // bytes into an array.
  const encodeValue = (value: unknown): unknown => {
    if (value instanceof Date) return { $date: value.getTime() };
    if (value instanceof Uint8Array) {
      byteArrayPayloads.push(value);
      return { $bytes: [binarySectionLength, (binarySectionLength += value.length)] };
    }
    if (Array.isArray(value)) return value.map(encodeValue);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, encodeValue(field)]));
  };
  const json = Buffer.from(JSON.stringify(encodeValue(message)));
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32BE(json.length, 0);
  header.writeUInt32BE(binarySectionLength, 4);
  return [Buffer.concat([header, json]), ...byteArrayPayloads];
}

/** Reads lines and frames from a stream. Both kinds of read return undefined at the end of the stream. */
export class FrameReader {
  readonly #source: AsyncIterator<Buffer>;
  #parts: Buffer[] = [];
  #buffered = 0;
  /** Bytes received so far. */
  received = 0;

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async readLine(): Promise<string | undefined> {
    for (;;) {
      const newlineIndex = Buffer.concat(this.#parts).indexOf('\n');
      if (newlineIndex >= 0) return (await this.#readBytes(newlineIndex + 1))!.toString().trimEnd();
      if (!(await this.#tryBufferNextPart())) return undefined;
    }
  }

  async readFrame(): Promise<unknown> {
    const header = await this.#readBytes(HEADER_BYTES);
    if (header === undefined) return undefined;
    const [jsonSectionLength, binarySectionLength] = [header.readUInt32BE(0), header.readUInt32BE(4)];
    if (jsonSectionLength + binarySectionLength > MAX_FRAME_BYTES)
      throw new Error('received invalid data: another program may be writing to the ssh session');
    const body = await this.#readBytes(jsonSectionLength + binarySectionLength);
    if (body === undefined) return undefined;
    const binarySection = body.subarray(jsonSectionLength);
    return JSON.parse(
      body.toString('utf8', 0, jsonSectionLength),
      (_, value: { $date?: number; $bytes?: number[] } | null) => {
        if (value?.$date !== undefined) return new Date(value.$date);
        return value?.$bytes === undefined ? value : binarySection.subarray(...value.$bytes);
      },
    );
  }

  async #readBytes(length: number): Promise<Buffer | undefined> {
    while (this.#buffered < length) if (!(await this.#tryBufferNextPart())) return undefined;
    const bufferedData = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [bufferedData.subarray(length)];
    this.#buffered -= length;
    return bufferedData.subarray(0, length);
  }

  async #tryBufferNextPart(): Promise<boolean> {
    const nextPart = await this.#source.next();
    if (nextPart.done === true) return false;
    this.#parts.push(nextPart.value);
    this.#buffered += nextPart.value.length;
    this.received += nextPart.value.length;
    return true;
  }
}
