import { type ServerResponse } from 'node:http';
import { openWithCredentials } from './testing/open-with-credentials.ts';
import { sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { withRetry } from '../storage-wrappers.ts';

describe('a server that throttles requests', () => {
  it.each([
    [503, 'SlowDown'],
    [429, 'TooManyRequests'],
  ])('with %i gets fewer concurrent requests, and all of them succeed', async (status, code) => {
    const server = await startScriptedHttpServer();
    const storage = openWithCredentials(`s3://bucket/?endpoint=${server.endpoint}`);
    const patient = withRetry(storage, { firstPauseMs: 5, longestPauseMs: 50 });
    const bears = 4;
    let running = 0;
    let refused = 0;
    let kept = 0;
    server.setRequestHandler((request, response) => {
      running += 1;
      const isTooMuch = running > bears;
      request.once('end', () =>
        setTimeout(() => {
          running -= 1;
          if (isTooMuch) {
            refused += 1;
            sendS3Error(response, status, code);
            return;
          }
          kept += 1;
          response.writeHead(200).end();
        }, 5),
      );
    });
    try {
      const bytes = Buffer.alloc(70_000);
      const puts = Array.from({ length: 200 }, (_, i) => patient.put(`chunk-${i}`, bytes));
      expect(new Set(await Promise.all(puts))).toEqual(new Set(['created']));
      expect(kept).toBe(200);
      // Without the adaptive limit, three of four requests would be rejected on every attempt.
      expect(refused).toBeGreaterThan(0);
      expect(refused).toBeLessThan(kept);
    } finally {
      await patient.close();
      await server.stop();
    }
  });
});

it('a slow link gets fewer concurrent requests until they finish in time', async () => {
  const server = await startScriptedHttpServer();
  const storage = openWithCredentials(`s3://bucket/?endpoint=${server.endpoint}`, undefined, {
    baseMs: 500,
    slowestBytesPerSecond: 1e9,
  });
  // Without jitter, requests that fail together are retried together.
  const patient = withRetry(storage, { random: () => 0, giveUpAfterMs: 100_000 });
  const bears = 4;
  const underWay = new Set<ServerResponse>();
  server.setRequestHandler((_request, response) => {
    underWay.add(response);
    response.once('close', () => underWay.delete(response));
    // Above its capacity, the link completes no request.
    setTimeout(() => {
      if (underWay.size <= bears) response.writeHead(200).end();
    }, 50);
  });
  try {
    const bytes = Buffer.alloc(70_000);
    const puts = Array.from({ length: 12 }, (_, i) => patient.put(`chunk-${i}`, bytes));
    expect(new Set(await Promise.all(puts))).toEqual(new Set(['created']));
  } finally {
    await patient.close();
    await server.stop();
  }
});
