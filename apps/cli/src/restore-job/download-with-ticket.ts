import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type TicketSource } from '@etcd-kloset/kubernetes';
import { createApiClient } from '../api/api-client.ts';
import { CliError } from '../cli-error.ts';
import { type JobContext } from './job-context.ts';

const RETRY_DELAY_MS = 3000;
const MAX_FAILURES = 5;
/** The API can take minutes to plan a restore, but a dead connection must not block the download for ever. */
const IDLE_MS = 600_000;

const ADVICE = {
  unreachable: 'Check that the network policies of this namespace let the Job reach the API.',
  untrusted:
    "Check controller.apiPublicKeyFile. For the certificate of a gateway, add its CA to the Job's image",
};

/**
 * Downloads the snapshot file of a ticket. It waits for as long as the API is busy with other downloads; the controller limits the
 * time.
 *
 * @returns the path of the file. The caller must verify its trailing checksum
 * @throws CliError `restore-job.download-failed`, with the API's error code as `context.apiCode`
 */
export async function downloadWithTicket(
  source: TicketSource,
  { report, signal }: JobContext,
): Promise<string> {
  const file = path.join(source.scratchFolder, 'snapshot.db');
  const caFile = source.caFile === undefined ? undefined : { setting: 'source.caFile', file: source.caFile };
  for (let attempt = 0, failureCount = 0; ; attempt++) {
    if (attempt > 0) await sleep(RETRY_DELAY_MS, undefined, { signal });
    const client = createApiClient({ url: source.apiUrl, caFile, idleMs: IDLE_MS, advice: ADVICE });
    try {
      const headers = { 'x-kloset-ticket': (await readFile(source.ticketFile, 'utf8')).trim() };
      // The file is written outside `send`, which would blame the connection for a full disk.
      const body = await client.send(
        'GET',
        '/v1/ticket/download',
        { headers, signal },
        (response) => response,
      );
      await pipeline(body, createWriteStream(file, { mode: 0o600 }), { signal });
      return file;
    } catch (cause) {
      signal.throwIfAborted();
      const clientError = isKlosetError(cause) ? cause : undefined;
      const { status = 500, apiCode = 'none' } = clientError?.context ?? {};
      if (status === 429) continue;
      const message = `the download from ${source.apiUrl} failed`;
      if (Number(status) < 500 || ++failureCount === MAX_FAILURES) {
        throw new CliError('restore-job.download-failed', message, {
          advice: clientError?.advice ?? `${ADVICE.unreachable} The node also needs space for the file.`,
          context: { apiCode },
          cause,
        });
      }
      report.warn(`${message}, and is tried again: ${describeError(cause)}`);
    } finally {
      client.close();
    }
  }
}
