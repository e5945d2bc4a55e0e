/* Hands each finished job of a queue to one replica, through a consumer group on BullMQ's stream of events. */
import { disconnect, type JobQueue, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';

const GROUP = 'api';
/** A new group begins this long ago, so that it overlaps with the caller's search for missed jobs. */
const OVERLAP_MS = 60_000;
/** It must be shorter than the connection's socket timeout. */
const BLOCK_MS = 5000;
const BATCH = 200;

type Reply = [stream: string, entries: [id: string, fields: string[]][]][] | null;

/** A replica that dies can take a batch with it, so the caller must also look for missed jobs. */
export function shareFinishedJobs(
  redis: RedisHandle,
  queue: Pick<JobQueue, 'name' | 'toKey'>,
  log: Boot['log'],
  onFinished: (jobIds: readonly string[]) => Promise<void>,
): Background {
  const client = redis.duplicateForBlocking();
  const stream = queue.toKey('events');
  const readForever = async (signal: AbortSignal): Promise<void> => {
    const [redisSeconds] = await client.time();
    await client
      .xgroup('CREATE', stream, GROUP, `${Number(redisSeconds) * 1000 - OVERLAP_MS}-0`, 'MKSTREAM')
      .catch((error: unknown) => {
        if (!(error instanceof Error) || !error.message.startsWith('BUSYGROUP')) throw error;
      });
    while (!signal.aborted) {
      const reply = (await client.xreadgroup(
        'GROUP',
        GROUP,
        GROUP,
        'COUNT',
        BATCH,
        'BLOCK',
        BLOCK_MS,
        'NOACK',
        'STREAMS',
        stream,
        '>',
      )) as Reply;
      const jobIds = (reply?.[0]?.[1] ?? []).flatMap(([, fields]) => {
        const readField = (name: string): string => fields[fields.indexOf(name) + 1]!;
        return ['completed', 'failed'].includes(readField('event')) ? readField('jobId') : [];
      });
      if (jobIds.length > 0) await onFinished(jobIds);
    }
  };
  const loop = startBackgroundLoop({ name: `events of ${queue.name}`, log, everyMs: 200 }, (signal) =>
    unlessAborted(
      // The group is gone after Redis has lost its data. The connection itself logs an outage.
      readForever(signal).catch((error: unknown) =>
        log.debug('The events of a queue could not be read.', { error }),
      ),
      signal,
    ),
  );
  return {
    async stop() {
      await loop.stop();
      disconnect(client);
    },
  };
}
