import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Action } from '../commands/command.ts';
import { type agentOptions } from '../commands/recover.ts';
import { errorDocument } from '../output/failure.ts';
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
} from '../recover/ssh/message-frames.ts';
import { createHostOperations } from '../recover/ssh/host-operations.ts';
import { UsageError } from '../usage-error.ts';

/**
 * How long running operations get to finish after the connection has ended. Any of them can be resumed later.
 */
const GRACE_MS = 10_000;

/** Serves the requests of `recover --ssh` on standard input until the connection ends. */
export const recoverAgent: Action<typeof agentOptions> = async ({ options, report, signal: interrupt }) => {
  if (process.stdin.isTTY)
    throw new UsageError('`recover --ssh` starts this command on each host.', 'Run `recover`.');
  const send = (reply: Reply): void => {
    for (const part of encodeFrame(reply)) process.stdout.write(part);
  };
  const ending = new AbortController();
  const signal = AbortSignal.any([interrupt, ending.signal]);
  const ignore = (): void => undefined;
  const throwNoStore = (): never => {
    throw new Error('the agent has no store');
  };
  const operations: Record<string, (argument: never) => Promise<unknown>> = createHostOperations({
    files: { root: path.resolve(options.hostRoot ?? '/') },
    report: { ...report, note: ignore, progress: ignore, warn: (warning) => send({ warning }) },
    ...{ signal, requireStore: throwNoStore, openSnapshot: throwNoStore },
  });

  const reader = new FrameReader(process.stdin);
  const running = new Set<Promise<void>>();
  const serve = async (): Promise<void> => {
    for (let frame; (frame = await reader.readFrame()) !== undefined && !signal.aborted;) {
      const request = frame as Request;
      if ('ping' in request) continue;
      const { id, operation, argument } = request;
      const call = operations[operation]!(argument as never)
        .then(
          (result) => send({ id, result }),
          (error: unknown) => send({ id, error: errorDocument(error) }),
        )
        .finally(() => running.delete(call));
      running.add(call);
    }
  };
  process.stdout.write(`${MARKER}${AGENT_GREETING} ${PROTOCOL}\n`);
  await Promise.race([serve(), waitForHeartbeatTimeout(reader, signal)]);
  ending.abort();
  await Promise.race([Promise.all(running), sleep(GRACE_MS)]);
  // A half-open connection would keep standard input, and with it this process and its lock, alive.
  process.exit(0);
};

/**
 * Resolves when the pings stop. It counts intervals instead of time, because reading a large database blocks
 * this process.
 */
async function waitForHeartbeatTimeout(reader: FrameReader, signal: AbortSignal): Promise<void> {
  for (let missed = 0; missed < MISSED_PINGS && !signal.aborted;) {
    const before = reader.received;
    await sleep(PING_MS, undefined, { signal }).catch(() => undefined);
    missed = reader.received === before ? missed + 1 : 0;
  }
}
