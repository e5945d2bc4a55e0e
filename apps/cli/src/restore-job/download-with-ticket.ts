import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiProblem, bodyOf, createClient } from '@etcd-kloset/client';
import { directFetch } from '@etcd-kloset/http';
import { describeError } from '@etcd-kloset/errors';
import { type TicketSource } from '@etcd-kloset/kubernetes';
import { CliError } from '../cli-error.ts';
import { type JobContext } from './job-context.ts';

const RETRY_DELAY_MS = 3000;
const MAX_FAILURES = 5;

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
  const client = createClient({ url: source.apiUrl, fetch: directFetch });
  for (let attempt = 0, failureCount = 0; ; attempt++) {
    if (attempt > 0) await sleep(RETRY_DELAY_MS, undefined, { signal });
    try {
      const ticketHeader = { 'x-kloset-ticket': (await readFile(source.ticketFile, 'utf8')).trim() };
      const body = await bodyOf(
        client.GET('/v1/ticket/download', { params: { header: ticketHeader }, parseAs: 'stream', signal }),
      );
      await pipeline(body, createWriteStream(file, { mode: 0o600 }), { signal });
      return file;
    } catch (cause) {
      signal.throwIfAborted();
      const apiProblem = cause instanceof ApiProblem ? cause : undefined;
      if (apiProblem?.status === 429) continue;
      const message = `the download from ${source.apiUrl} failed: ${describeError(cause)}`;
      if ((apiProblem !== undefined && apiProblem.status < 500) || ++failureCount === MAX_FAILURES) {
        throw new CliError('restore-job.download-failed', message, {
          advice:
            apiProblem?.advice ??
            'Check that the network policies of this namespace let the Job reach the API, and that the node has space for the file.',
          context: { apiCode: apiProblem?.code ?? 'none' },
          cause,
        });
      }
      report.warn(`${message}; retrying`);
    }
  }
}
