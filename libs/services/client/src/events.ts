import { exponentialDelayMs } from '@etcd-kloset/timing';
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import type { components, paths } from './api-types.ts';
import {
  ApiProblem,
  buildAuthorizationHeader,
  limitResponseSize,
  type ClientOptions,
  MAX_MESSAGE_BYTES,
  tooLargeError,
} from './client.ts';

export type CloudEvent = components['schemas']['CloudEvent'];
type Query = NonNullable<paths['/v1/events']['get']['parameters']['query']>;

export interface EventsOptions {
  /** Receive only events of these types. */
  readonly types?: Query['type'];
  /** Receive only events of this cluster. */
  readonly cluster?: string;
  /** Resume after the event with this `id`. By default, only new events are received. */
  readonly after?: string;
  /** Ends the stream. */
  readonly signal?: AbortSignal;
  /** Called when events may have been missed, because the service no longer retains them. */
  readonly onGap?: (gap: unknown) => void;
  /** Called each time the connection fails. The client then reconnects. */
  readonly onLost?: (error: unknown) => void;
}

export interface ReceivedEvent {
  /** Pass this as `after` to resume after this event. */
  readonly id: string;
  readonly event: CloudEvent;
}

const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 30_000;

/**
 * Streams the events of the API in order, each once, until the signal aborts. After a lost connection, it
 * reconnects and resumes where it stopped.
 * @throws ApiProblem for a permanent error, such as an invalid key.
 */
export async function* events(
  client: ClientOptions,
  options: EventsOptions = {},
): AsyncGenerator<ReceivedEvent, void, undefined> {
  const { signal = new AbortController().signal, onGap, onLost } = options;
  const authorization = buildAuthorizationHeader(client);
  let { after } = options;
  let failureCount = 0;
  while (!signal.aborted) {
    let retryAfterMs = 0;
    try {
      for await (const { id, type, data } of parseEventStream(
        await openEventStream({ ...client, authorization }, options, after, signal),
      )) {
        failureCount = 0;
        if (type === 'gap') onGap?.(data);
        else if (type === 'position') after = id;
        else if (id !== undefined) {
          after = id;
          yield { id, event: data as CloudEvent };
        }
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (error instanceof ApiProblem && !isTransient(error)) throw error;
      onLost?.(error);
      if (error instanceof ApiProblem) retryAfterMs = 1000 * (error.retryAfterSeconds ?? 0);
    }
    const backOffMs = exponentialDelayMs(FIRST_RETRY_MS, MAX_RETRY_MS, ++failureCount);
    await sleepUnlessAborted(Math.max(backOffMs, retryAfterMs), signal);
  }
}

async function openEventStream(
  {
    url,
    authorization,
    fetch: fetchFunction = fetch,
  }: ClientOptions & { readonly authorization: Record<string, string> },
  { types = [], cluster }: EventsOptions,
  after: string | undefined,
  signal: AbortSignal,
): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
  const query = new URLSearchParams(types.map((type): [string, string] => ['type', type]));
  if (cluster !== undefined) query.set('cluster', cluster);
  const search = query.size === 0 ? '' : `?${query.toString()}`;
  const headers = {
    ...authorization,
    accept: 'text/event-stream',
    ...(after === undefined ? {} : { 'last-event-id': after }),
  };
  const response = await fetchFunction(
    new Request(`${url.replace(/\/$/, '')}/v1/events${search}`, { headers, signal }),
  );
  if (response.ok && response.body !== null) return response.body;
  throw new ApiProblem(
    response,
    await limitResponseSize(response, MAX_MESSAGE_BYTES)
      .json()
      .catch(() => undefined),
  );
}

/** Whether a retry can succeed without any change. */
function isTransient({ status }: ApiProblem): boolean {
  return status === 408 || status === 429 || status >= 500;
}

function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

async function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise<void>((resolve) => {
    const endWait = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', endWait);
      resolve();
    };
    const timer = setTimeout(endWait, ms);
    signal.addEventListener('abort', endWait);
  });
}

/**
 * A server-sent event (WHATWG HTML, 9.2) with parsed data. An event without data only carries the position to
 * resume from.
 */
interface ServerSentEvent {
  readonly id: string | undefined;
  readonly type: string;
  readonly data: unknown;
}

/**
 * Parses a stream of server-sent events whose data is JSON.
 * @throws ApiProblem if an event exceeds the size limit.
 */
async function* parseEventStream(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
): AsyncGenerator<ServerSentEvent, void, undefined> {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  const messages: EventSourceMessage[] = [];
  const positions: string[] = [];
  const parser = createParser({
    maxBufferSize: MAX_MESSAGE_BYTES,
    onEvent: (message) => messages.push(message),
    onId: (id) => positions.push(id),
    onError: ({ type }) => {
      if (type === 'max-buffer-size-exceeded') throw tooLargeError(new Response(), MAX_MESSAGE_BYTES);
    },
  });
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      parser.feed(value);
      for (const { id, event = 'message', data } of messages.splice(0))
        yield { id, type: event, data: JSON.parse(data) };
      const id = positions.splice(0).at(-1);
      if (id !== undefined) yield { id, type: 'position', data: undefined };
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}
