/**
 * A process that puts jobs into the queue `chunks`: job-sender-main.ts PORT NUMBER
 *
 * TEST_MODE: `exit` ends it as services end: what has not been sent by then is not waited for.
 */
import { Queue } from 'bullmq';
import { createLogger } from '../../logs/logger.ts';
import { traceFanOutJob } from '../job-telemetry.ts';
import { runInSpan } from '../spans.ts';
import { startTelemetry } from '../start-telemetry.ts';

const [port, number] = process.argv.slice(2).map(Number) as [number, number];
const telemetry = await startTelemetry(
  'snapshot-worker',
  process.env,
  createLogger({ service: 'snapshot-worker' }),
);
const queue = new Queue('chunks', { connection: { port }, telemetry: telemetry.bullmq });
await runInSpan(telemetry.tracer, 'backup', {}, async () => {
  for (let sequence = 0; sequence < number; sequence++) {
    await traceFanOutJob(sequence, () => queue.add('seal', { sequence }));
  }
});
await queue.close();
await telemetry.shutdown();
if (process.env.TEST_MODE === 'exit') process.exit(0);
