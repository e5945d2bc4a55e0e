import { type Readable, type Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { type HostContext } from '../host-context.ts';
import {
  AGENT_GREETING,
  encodeFrame,
  FrameReader,
  MARKER,
  MISSED_PINGS,
  PING_MS,
  PROTOCOL,
  type Reply,
  type Request,
} from './message-frames.ts';

/** How long running operations get to finish after the connection has ended. Any of them can be resumed later. */
const GRACE_MS = 10_000;

/** The operations of an agent. Each takes at most one argument, and both the argument and the result are plain data. */
export type AgentOperations = Record<string, (argument: never) => Promise<unknown>>;

export interface AgentOptions extends Pick<HostContext, 'hostFileSystem' | 'signal' | 'buildConnection'> {
  readonly input: Readable;
  readonly output: Writable;
  readonly describeFailure: (error: unknown) => Extract<Reply, { error: unknown }>['error'];
}

/** Serves the requests of the operator's machine until the connection ends or its pings stop. */
export async function serveAgent(
  createOperations: (context: HostContext) => AgentOperations,
  { hostFileSystem, input, output, describeFailure, buildConnection, signal: interruptSignal }: AgentOptions,
): Promise<void> {
  const sendReply = (reply: Reply): void => {
    for (const part of encodeFrame(reply)) output.write(part);
  };
  const shutdownController = new AbortController();
  const signal = AbortSignal.any([interruptSignal, shutdownController.signal]);
  const reader = new FrameReader(input);
  const operations = createOperations({
    hostFileSystem,
    signal,
    buildConnection,
    report: {
      note: (text) => sendReply({ report: 'note', text }),
      warn: (text) => sendReply({ report: 'warn', text }),
      waitingFor: (text) => sendReply({ report: 'waitingFor', text }),
    },
    readHeartbeat: () => reader.received,
  });
  const runningCalls = new Set<Promise<void>>();
  const serveRequests = async (): Promise<void> => {
    for (let frame; (frame = await reader.readFrame()) !== undefined && !signal.aborted;) {
      const request = frame as Request;
      if ('ping' in request) continue;
      const { id, operation, argument } = request;
      const operationReplyPromise = operations[operation]!(argument as never)
        .then(
          (result) => sendReply({ id, result }),
          (error: unknown) => sendReply({ id, error: describeFailure(error) }),
        )
        .finally(() => runningCalls.delete(operationReplyPromise));
      runningCalls.add(operationReplyPromise);
    }
  };
  output.write(`${MARKER}${AGENT_GREETING} ${PROTOCOL}\n`);
  await Promise.race([serveRequests(), waitForHeartbeatTimeout(reader, signal)]);
  shutdownController.abort();
  await Promise.race([Promise.all(runningCalls), sleep(GRACE_MS)]);
}

/**
 * Resolves when the pings stop. It counts intervals instead of time, because reading a large database blocks
 * this process.
 */
async function waitForHeartbeatTimeout(reader: FrameReader, signal: AbortSignal): Promise<void> {
  for (let missedPings = 0; missedPings < MISSED_PINGS && !signal.aborted;) {
    const previousReceivedByteCount = reader.received;
    await sleep(PING_MS, undefined, { signal }).catch(() => undefined);
    missedPings = reader.received === previousReceivedByteCount ? missedPings + 1 : 0;
  }
}
