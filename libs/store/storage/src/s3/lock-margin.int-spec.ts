import { sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

// MinIO does not apply the condition s3:object-lock-remaining-retention-days to an upload, so the server is scripted.
it('an object is stored without the margin if a bucket policy limits the length of locks', async () => {
  const server = await startScriptedHttpServer();
  const requestedDays: number[] = [];
  server.setRequestHandler(({ headers }, response) => {
    const untilMs = Date.parse(String(headers['x-amz-object-lock-retain-until-date']));
    requestedDays.push(Math.round((untilMs - Date.now()) / 86_400_000));
    if (requestedDays.at(-1)! > 30) sendS3Error(response, 403, 'AccessDenied');
    else response.end();
  });
  const storage = openWithCredentials(`s3://limited?endpoint=${server.endpoint}&lock=compliance:30d`);
  try {
    expect(await storage.put('a', Buffer.from('bytes'))).toBe('created');
    expect(requestedDays.slice(0, 2)).toEqual([32, 30]);
  } finally {
    await storage.close();
    await server.stop();
  }
});
