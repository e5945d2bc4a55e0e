import { getFips, hash } from 'node:crypto';
import { Readable, Transform } from 'node:stream';
import { type S3Client, type ServiceInputTypes, type ServiceOutputTypes } from '@aws-sdk/client-s3';
import { type FinalizeRequestMiddleware } from '@smithy/types';
import { type ServerClock } from '../http/request-limits.ts';
import { type StorageServer } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type S3Address } from './s3-address.ts';
import { mayBeHeaderRejection, getMessage, getHttpStatus } from './s3-error.ts';

/** SDK middleware that limits response sizes and learns about the server from ordinary requests. */

/**
 * Limits the size of responses other than objects, because the SDK buffers them completely before parsing.
 * Object sizes are limited in `readObject`.
 */
export function limitResponseSize(client: S3Client, maxBytes: number): void {
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const result = await next(args);
        const httpResponse = result.response as { statusCode: number; body?: unknown };
        const isObjectDownload = commandName === 'GetObjectCommand' && httpResponse.statusCode < 300;
        if (!isObjectDownload && httpResponse.body instanceof Readable)
          httpResponse.body = limitBodySize(httpResponse.body, maxBytes);
        return result;
      },
    // Use the lowest priority, so that this middleware sees the response before the SDK parses it.
    { step: 'deserialize', name: 'klosetBoundedAnswers', priority: 'low' },
  );
}

/**
 * The maximum number of XML tags in a response. The SDK needs about 250 bytes of memory for each tag that it parses. A
 * page of 1,000 versions has 30,000 tags.
 */
const MAX_XML_TAGS = 100_000;

function limitBodySize(body: Readable, maxBytes: number): Readable {
  let receivedByteCount = 0;
  let xmlTagCount = 0;
  const countingStream = new Transform({
    transform(part: Buffer, _encoding, done) {
      receivedByteCount += part.length;
      for (let tagOffset = part.indexOf('<'); tagOffset !== -1; tagOffset = part.indexOf('<', tagOffset + 1))
        xmlTagCount++;
      if (receivedByteCount <= maxBytes && xmlTagCount <= MAX_XML_TAGS) {
        done(null, part);
        return;
      }
      const exceededLimitText =
        receivedByteCount > maxBytes ? `${maxBytes} bytes` : `${MAX_XML_TAGS} XML tags`;
      done(new StorageError('storage.bad-answer', `The server's answer has more than ${exceededLimitText}.`));
    },
  });
  body.once('error', (error) => countingStream.destroy(error));
  countingStream.once('close', () => body.destroy());
  return body.pipe(countingStream);
}

/** Updates the clock estimate from every response, including errors. */
export function trackServerClock(client: S3Client, clock: ServerClock): void {
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      clock.updateFromDateHeader((result.response as { headers?: Record<string, string> }).headers?.['date']);
      return result;
    },
    { step: 'deserialize', name: 'klosetClock', priority: 'low' },
  );
}

type Endpoint = Pick<StorageServer, 'endpoint' | 'isOverridden'>;

/** Records the endpoint that requests actually go to, which the environment or a profile can override. */
export function trackActualEndpoint(client: S3Client, address: S3Address): Endpoint {
  const actualEndpoint: { -readonly [Key in keyof Endpoint]: Endpoint[Key] } = {
    endpoint: undefined,
    isOverridden: false,
  };
  client.middlewareStack.add(
    (next) => async (args) => {
      const { protocol, hostname, port } = args.request as Record<string, string | undefined>;
      actualEndpoint.endpoint = `${protocol}//${hostname}${port === undefined ? '' : `:${port}`}`;
      actualEndpoint.isOverridden =
        address.endpoint === undefined && (await client.config.serviceConfiguredEndpoint?.()) !== undefined;
      return next(args);
    },
    { step: 'finalizeRequest', name: 'klosetPlace' },
  );
  return actualEndpoint;
}

/** The parts of an HTTP request or response that the checksum middleware uses. */
interface Message {
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

const CHECKSUM_HEADER = /^x-amz-(sdk-)?checksum-/i;
/** Commands whose responses echo the checksum. */
const ECHOING_COMMANDS: readonly unknown[] = ['PutObjectCommand', 'GetObjectCommand'];

/**
 * Falls back from the checksum headers that S3 added in 2022 to Content-MD5 if a server rejects or ignores
 * them. The first request with such headers decides. A server that supports them echoes the checksum, so detection
 * needs no extra request. A server that rejects them costs one extra request.
 *
 * @returns a getter for the checksum that the server verifies, which is undefined until known
 */
export function addMd5Fallback(client: S3Client): () => StorageServer['comparesBy'] {
  let serverChecksumType: StorageServer['comparesBy'];
  const sendWithChecksumFallback: FinalizeRequestMiddleware<ServiceInputTypes, ServiceOutputTypes> =
    (next, { commandName }) =>
    async (args) => {
      const request = args.request as Message;
      if (!hasChecksumHeader(request)) return next(args);
      const sendWithMd5 = (): ReturnType<typeof next> =>
        next({ ...args, request: replaceChecksumHeadersWithMd5(request) });
      if (serverChecksumType === 'md5') return sendWithMd5();
      try {
        const handlerOutput = await next(args);
        if (ECHOING_COMMANDS.includes(commandName)) {
          serverChecksumType ??= hasChecksumHeader(handlerOutput.response as Message) ? 'sha-256' : 'md5';
        }
        return handlerOutput;
      } catch (error) {
        // A server that accepts SHA-256 for objects may still require MD5 for other requests.
        const isChecksumSupportKnown =
          serverChecksumType !== undefined && ECHOING_COMMANDS.includes(commandName);
        if (isChecksumSupportKnown || !mayBeHeaderRejection(error)) throw error;
        if (/checksum/i.test(getMessage(error))) serverChecksumType = 'md5';
      }
      try {
        const handlerOutput = await sendWithMd5();
        serverChecksumType = 'md5';
        return handlerOutput;
      } catch (error) {
        // "Not found" and "precondition failed" also show that the server understood the request.
        if ([404, 412].includes(getHttpStatus(error) ?? 0)) serverChecksumType = 'md5';
        throw error;
      }
    };
  client.middlewareStack.addRelativeTo(sendWithChecksumFallback, {
    relation: 'before',
    toMiddleware: 'httpSigningMiddleware',
    name: 'klosetChecksums',
  });
  return () => serverChecksumType;
}

function hasChecksumHeader({ headers }: Message): boolean {
  return Object.keys(headers).some((name) => CHECKSUM_HEADER.test(name));
}

function replaceChecksumHeadersWithMd5(request: Message): Message {
  const headers = Object.fromEntries(
    Object.entries(request.headers).filter(([name]) => !CHECKSUM_HEADER.test(name)),
  );
  const { body } = request;
  // In FIPS mode MD5 is forbidden, and only the SHA-256 in the request signature protects the body.
  if (getFips() === 1) return { ...request, headers };
  if (typeof body === 'string' || body instanceof Uint8Array)
    headers['content-md5'] = hash('md5', body, 'base64');
  return { ...request, headers };
}
