import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readEvents, verifyWebhook } from '@etcd-kloset/jobs';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { callApi, getJson } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { WebhookReceiver } from '../support/services/webhook-receiver.ts';

const SECRET = 'what the receiver knows too';

/** Different spellings of the local machine's address. */
const INSIDE: Readonly<Record<string, string>> = {
  'loopback.v4': '127.0.0.1',
  'loopback.v6': '[::1]',
  mapped: '[::ffff:127.0.0.1]',
  short: '127.1',
  number: '2130706433',
  any: '0.0.0.0',
  'Name_With.Dot': 'localhost',
};

interface DeadLetter {
  readonly id: string;
  readonly webhook: string;
  readonly attempts: number;
  readonly event: { readonly id: string; readonly type: string };
  readonly error: { readonly code: string; readonly message: string; readonly advice?: string };
}

await describeWith(requireRedis(), 'webhooks of a running system', (redisServer) => {
  let receiver: WebhookReceiver;
  let inside: WebhookReceiver;
  let system: TestSystem;
  let api: ServiceProcess;
  const stop = new AbortController();

  beforeAll(async () => {
    inside = await WebhookReceiver.start(() => ({ status: 200 }));
    receiver = await WebhookReceiver.start(({ path: asked }) => {
      if (asked === '/redirects') return redirect(inside.port);
      if (asked === '/fails-once' && receiver.receivedAt(asked).length === 1) return { status: 500 };
      return { status: 204 };
    });
    const common = { secretFile: 'webhook.secret', events: ['cluster.registered' as const] };
    const allowed = (name: string, at: string) => ({
      ...common,
      name,
      allowPrivate: true,
      url: `http://127.0.0.1:${receiver.port}/${at}`,
    });
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: {
        webhooks: [
          ...Object.entries(INSIDE).map(([name, host]) => ({
            ...common,
            name,
            url: `http://${host}:${inside.port}/hook?token=part-of-the-address`,
          })),
          allowed('allowed', 'allowed'),
          allowed('redirected', 'redirects'),
          allowed('failing', 'fails-once'),
        ],
      },
    });
    writeFileSync(path.join(system.folder, 'webhook.secret'), `${SECRET}\n`, { mode: 0o600 });
    api = await system.run('api');
    const body = { name: 'new', store: 'main', endpoints: ['http://127.0.0.1:1'] };
    await callApi(system, 'POST', '/v1/clusters', { body });
  });
  afterAll(async () => {
    stop.abort();
    await system.stop();
    await Promise.all([receiver.stop(), inside.stop()]);
  });

  async function deadLetters(): Promise<DeadLetter[]> {
    return (await getJson<{ items: DeadLetter[] }>(system, '/v1/webhooks/dead-letters')).items;
  }
  async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await holds())) await sleep(200);
  }

  it('deliver a signed event to a private address if allowPrivate is set', async () => {
    await until(() => receiver.receivedAt('/allowed').length > 0);
    const [{ headers, body }] = receiver.receivedAt('/allowed') as [(typeof receiver.received)[0]];
    expect(JSON.parse(body.toString())).toMatchObject({ type: 'cluster.registered', subject: 'new' });
    const header = headers['x-kloset-signature'];
    expect(verifyWebhook({ secret: SECRET, header, body })).toBe(true);
    expect(verifyWebhook({ secret: 'another', header, body })).toBe(false);
  });

  it('to any spelling of a private address otherwise become dead letters without a connection', async () => {
    const names = Object.keys(INSIDE);
    await until(async () => (await deadLetters()).length > names.length);
    const letters = (await deadLetters()).filter(({ webhook }) => names.includes(webhook));
    expect(letters.map(({ webhook }) => webhook).sort()).toEqual(names.sort());
    for (const letter of letters) {
      expect(letter).toMatchObject({
        attempts: 1,
        event: { type: 'cluster.registered' },
        error: {
          code: 'webhook.forbidden-address',
          advice: expect.stringContaining('allowPrivate') as string,
        },
      });
    }
    expect(inside.connections).toBe(0);
  });

  it('do not follow redirects', async () => {
    const letter = (await deadLetters()).find(({ webhook }) => webhook === 'redirected');
    expect(letter).toMatchObject({
      attempts: 1,
      error: { code: 'webhook.refused', message: expect.stringContaining('not followed') as string },
    });
    expect(receiver.receivedAt('/redirects')).toHaveLength(1);
    expect(inside.connections).toBe(0);
  });

  it('retry a failed delivery after a delay, with the same body and delivery id', async () => {
    await until(() => receiver.receivedAt('/fails-once').length > 1);
    const [first, second, ...more] = receiver.receivedAt('/fails-once');
    expect(more).toEqual([]);
    expect(second!.body).toEqual(first!.body);
    expect(second!.headers['x-kloset-delivery']).toBe(first!.headers['x-kloset-delivery']);
    // Jitter shortens the first retry delay by at most half.
    expect(second!.at - first!.at).toBeGreaterThan(2000);
    expect((await deadLetters()).map(({ webhook }) => webhook)).not.toContain('failing');
  });

  it('resend a dead letter on an API request, and return it to the dead letters if it fails again', async () => {
    const letter = (await deadLetters()).find(({ webhook }) => webhook === 'redirected')!;
    await callApi(system, 'POST', `/v1/webhooks/dead-letters/${letter.id}/retry`);
    await until(() => receiver.receivedAt('/redirects').length === 2);
    await until(async () => (await deadLetters()).some(({ id }) => id === letter.id));
  });

  it('report each dead letter in the event stream', async () => {
    const reported = new Set<string>();
    for await (const { event } of readEvents(system.redis, { from: '0', signal: stop.signal })) {
      if ('webhook' in event.data) reported.add(event.data.webhook);
      if (reported.size === Object.keys(INSIDE).length + 1) stop.abort();
    }
    expect([...reported].sort()).toEqual([...Object.keys(INSIDE), 'redirected'].sort());
  });

  it('reveal neither their secrets nor their URLs in the log or in dead letters', async () => {
    const allOutput = JSON.stringify(await deadLetters()) + api.text;
    expect(allOutput).not.toContain(SECRET);
    expect(allOutput).not.toContain('part-of-the-address');
    expect(api.log.filter(({ level }) => level === 'error')).toEqual([]);
  });
});

function redirect(port: number): { status: number; headers: Record<string, string> } {
  return { status: 307, headers: { location: `http://127.0.0.1:${port}/` } };
}
