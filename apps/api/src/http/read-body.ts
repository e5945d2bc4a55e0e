import { withTimeout } from '@etcd-kloset/timing';
import { type Request } from 'express';
import { ApiError } from '../api-error.ts';

export interface BodyLimits {
  readonly bytes: number;
  /** The time limit in milliseconds, from the end of the headers to the end of the body. */
  readonly ms: number;
}

const MAX_DEPTH = 16;

/**
 * Reads and parses the JSON body. Call it only after the caller has been authorized.
 *
 * @returns undefined if there is no body
 * @throws ApiError `http.wrong-type`, `http.too-large`, `http.too-slow`, `http.malformed`
 */
export async function readJsonBody(
  request: Request,
  limits: BodyLimits,
): Promise<{ readonly value: unknown } | undefined> {
  const contentLength = request.headers['content-length'];
  if (request.headers['transfer-encoding'] === undefined && (contentLength ?? '0') === '0') return undefined;
  requireJsonContentType(request);
  if (Number(contentLength ?? 0) > limits.bytes) throw bodyTooLargeError(limits.bytes);
  return { value: parseJsonBody(await readBodyWithTimeout(request, limits)) };
}

function requireJsonContentType({ headers, method }: Request): void {
  const contentTypeParts = headers['content-type']?.split(';');
  const charsetParameter = contentTypeParts?.slice(1).find((part) => /^\s*charset=/i.test(part));
  const allowedTypes = ['application/json', ...(method === 'PATCH' ? ['application/merge-patch+json'] : [])];
  if (!allowedTypes.includes(contentTypeParts?.[0]?.trim().toLowerCase() ?? '')) {
    throw wrongContentTypeError(
      `The body must be application/json${contentTypeParts === undefined ? ', but Content-Type is missing' : ''}.`,
    );
  }
  if (charsetParameter !== undefined && !/^\s*charset="?utf-?8"?\s*$/i.test(charsetParameter)) {
    throw wrongContentTypeError('The body must be UTF-8.');
  }
  if ((headers['content-encoding'] ?? 'identity').toLowerCase() !== 'identity') {
    throw wrongContentTypeError('Compressed bodies are not supported.');
  }
}

async function readBodyWithTimeout(
  request: Request,
  { bytes: maxBytes, ms: timeoutMs }: BodyLimits,
): Promise<Buffer> {
  // After a timeout the read is abandoned, and the error response closes the connection.
  return withTimeout(
    readBytesUpTo(request, maxBytes),
    timeoutMs,
    () => new ApiError('http.too-slow', `The body was not received within ${timeoutMs / 1000} s.`),
  );
}

async function readBytesUpTo(request: Request, maxBytes: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  // Keep the socket open after an early exit, so that the error response can be sent.
  for await (const part of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    size += part.length;
    if (size > maxBytes) throw bodyTooLargeError(maxBytes);
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function parseJsonBody(bytes: Buffer): unknown {
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw malformedBodyError('The body is not UTF-8.');
  }
  if (computeJsonDepth(text) > MAX_DEPTH)
    throw malformedBodyError(`The body is nested deeper than ${MAX_DEPTH} levels.`);
  const value = parseJson(text);
  if (findDuplicateKey(text) !== undefined)
    throw malformedBodyError('The body contains an object with a duplicate key.');
  return value;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The parser's message is not passed on, because it would echo part of the body.
    throw malformedBodyError('The body is not JSON.');
  }
}

function malformedBodyError(message: string): ApiError {
  return new ApiError('http.malformed', message, { advice: 'Send JSON as described in /docs.' });
}

function wrongContentTypeError(message: string): ApiError {
  return new ApiError('http.wrong-type', message, { advice: 'Send Content-Type: application/json.' });
}

function bodyTooLargeError(maxBytes: number): ApiError {
  return new ApiError('http.too-large', `The body is larger than ${maxBytes} bytes.`, {
    advice: 'Send a smaller body, or raise api.bodyLimit in the configuration.',
  });
}

/** The nesting depth of a JSON text. For invalid JSON it is an upper bound. */
export function computeJsonDepth(text: string): number {
  let depth = 0;
  let maxDepth = 0;
  let isInString = false;
  for (let offset = 0; offset < text.length; offset++) {
    const char = text[offset];
    if (isInString) {
      if (char === '\\') offset++;
      else if (char === '"') isInString = false;
    } else if (char === '"') isInString = true;
    else if (char === '{' || char === '[') maxDepth = Math.max(maxDepth, ++depth);
    else if (char === '}' || char === ']') depth--;
  }
  return maxDepth;
}

/**
 * The first duplicate key in any object of a JSON text. Parsers disagree about which duplicate wins, so a
 * proxy could see a different request than the API (RFC 8259, 4; RFC 7493, 2.3).
 *
 * @param text valid JSON
 */
export function findDuplicateKey(text: string): string | undefined {
  /** The keys seen so far in each open object, or undefined for an array. */
  const seenKeysStack: (Set<string> | undefined)[] = [];
  let isKeyNext = false;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|[{}[\],]/g)) {
    const currentObjectKeys = seenKeysStack.at(-1);
    switch (token) {
      case '{':
      case '[':
        seenKeysStack.push(token === '{' ? new Set() : undefined);
        isKeyNext = token === '{';
        break;
      case '}':
      case ']':
        seenKeysStack.pop();
        isKeyNext = false;
        break;
      case ',':
        isKeyNext = currentObjectKeys !== undefined;
        break;
      default: {
        if (!isKeyNext || currentObjectKeys === undefined) break;
        const key = JSON.parse(token) as string;
        if (currentObjectKeys.has(key)) return key;
        currentObjectKeys.add(key);
        isKeyNext = false;
      }
    }
  }
  return undefined;
}
