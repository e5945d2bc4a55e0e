import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { eventSchemas, parseEvent, verifyWebhook } from '@etcd-kloset/jobs';

const secret = process.env['WEBHOOK_SECRET'] ?? '';
if (secret === '') throw new Error('WEBHOOK_SECRET must hold the secret of the webhook.');
const seenIds = new Set<string>();

function handleWebhook(body: Buffer, header?: string | string[]): number {
  if (!verifyWebhook({ secret, header, body })) return 401;
  const value = JSON.parse(body.toString()) as { type: string };
  if (!Object.hasOwn(eventSchemas, value.type)) return 204; // accept event types of newer versions
  const { type, subject, id } = parseEvent(value);
  if (!seenIds.has(id)) console.log(type, subject, id);
  seenIds.add(id);
  return 204;
}

const server = createServer((request, response) => {
  const status = buffer(request).then((body) => handleWebhook(body, request.headers['x-kloset-signature']));
  // A 400 is not retried. Answer 500 if your own processing fails, so that the event is sent again.
  void status.catch(() => 400).then((code) => response.writeHead(code).end());
});
server.listen(Number(process.env['PORT'] ?? 8090), () => console.log('listening', server.address()));
