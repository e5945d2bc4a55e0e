import { randomUUID } from 'node:crypto';
import { isKlosetError } from '@etcd-kloset/errors';
import { createRetryRunner } from '@etcd-kloset/storage';
import { readDocument } from './api-client.ts';
import { type ApiInvocation, withApiConnection } from './api-connection.ts';
import { type Schemas } from './store-session.ts';

/** One request waits for less than the 15 seconds after which Envoy ends it by default. */
const WAIT_SECONDS = 10;

type RequestedBackup = NonNullable<Schemas['Job']['result']>;

/**
 * Requests a backup from the services, and resolves only if its snapshot is stored, is verified and follows no data
 * loss. A repeated request waits for the same backup.
 *
 * @throws KlosetError with the API's code, such as `job.failed` or `job.unverified`
 */
export function requestBackup(
  url: string,
  invocation: ApiInvocation,
  body: Schemas['BackupRequest'],
): Promise<RequestedBackup> {
  return withApiConnection(url, invocation, async (connection) => {
    const headers = { 'idempotency-key': randomUUID() };
    const retry = createRetryRunner(connection.retryPolicy);
    for (let waits = 0; ; waits++) {
      try {
        const { job } = await retry('put', {}, ({ signal }) =>
          connection.post(
            `backups?wait=${WAIT_SECONDS}`,
            { body, headers, signal },
            readDocument<Schemas['AcceptedBackup']>,
          ),
        );
        return job.result!;
      } catch (error) {
        if (!isKlosetError(error) || error.code !== 'job.unfinished') throw error;
        // The message says what the job waits for. It is repeated every minute.
        if (waits % 6 === 0) invocation.report.note(`still waiting. ${error.message}`);
      }
    }
  });
}
