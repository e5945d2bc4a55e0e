import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { verifyWebhook } from '@etcd-kloset/jobs';
import {
  type ConfigurationInput,
  buildConfigurationFromObject,
  requireChannelSettings,
} from '@etcd-kloset/platform';
import { type Certificates, makeCertificates, temporaryFolder } from '@etcd-kloset/testing';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { Channel } from './channel.ts';
import { type NotifiedIncident } from './state.ts';

const folder = temporaryFolder();

const NAME = '<!channel> *prod* & [eu](x)';

const failed = (cause = 'No member answered.', cluster = NAME): NotifiedIncident[] => [
  {
    dedupKey: 'etcd-kloset-1',
    data: {
      problem: 'drill.failed/main/prod',
      code: 'drill.failed',
      title: 'Drill failed',
      severity: 'critical',
      store: 'main',
      clusters: [cluster],
      since: '2026-05-01T00:00:00.000Z',
      cause,
      consequences: [],
      remedy: 'Check the firewall.',
    },
  },
];

function file(name: string, content: string): string {
  writeFileSync(path.join(folder, name), content);
  return path.join(folder, name);
}

function open(webhook: Omit<NonNullable<ConfigurationInput['webhooks']>[number], 'name'>): Channel {
  const config = buildConfigurationFromObject({
    api: { publicUrl: 'https://backups.example.net/' },
    webhooks: [{ name: 'hook', allowPrivate: true, ...webhook }],
  });
  return new Channel(requireChannelSettings(config, 'hook'));
}

describe('a notification over HTTP', () => {
  let server: Server;
  let url: string;
  let answer: { status: number; body?: string; headers?: Record<string, string> };
  let received: { method: string; path: string; headers: IncomingHttpHeaders; body: string }[];
  const bodies = (): unknown[] => received.map(({ body }) => JSON.parse(body) as unknown);
  beforeAll(async () => {
    server = createServer((request, response) => {
      void text(request).then((body) => {
        received.push({ method: request.method!, path: request.url!, headers: request.headers, body });
        response.writeHead(answer.status, answer.headers).end(answer.body);
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/secret-path`;
  });
  beforeEach(() => {
    received = [];
    answer = { status: 200, body: 'ok' };
  });
  afterAll(() => void server.close());

  it('reaches Slack as plain text, with the cause, the advice and a link', async () => {
    await open({ format: 'slack', urlFile: file('slack', `${url}\n`) }).sendIncidents(failed(), false);
    const title = '[CRITICAL] Drill failed (cluster "&lt;!channel&gt; *prod* &amp; [eu](x)").';
    const plain = (content: string): object => ({
      type: 'section',
      text: { type: 'plain_text', text: content, emoji: false },
    });
    const link = `<https://backups.example.net/#/clusters/${encodeURIComponent(NAME)}|Open the console>`;
    expect(received[0]!.headers['content-type']).toBe('application/json; charset=utf-8');
    expect(bodies()).toEqual([
      {
        text: title,
        mrkdwn: false,
        unfurl_links: false,
        blocks: [
          plain(title),
          plain('No member answered.\nCheck the firewall.'),
          { type: 'context', elements: [{ type: 'mrkdwn', text: link }] },
        ],
      },
    ]);
  });

  it("keeps within the size limits of Slack and Teams, whatever an error's characters expand to", async () => {
    await open({ format: 'slack', url }).sendIncidents(failed('&'.repeat(5000)), false);
    const { blocks } = bodies()[0] as { blocks: { text?: { text: string } }[] };
    expect(blocks[1]!.text!.text).toMatch(/^(&amp;){599}…$/);
    await open({ format: 'teams', url }).sendIncidents(failed('語\u0001'.repeat(5000)), false);
    expect(Buffer.byteLength(received[1]!.body)).toBeLessThan(28_000);
  });

  it('reaches Teams as an Adaptive Card whose texts are not Markdown', async () => {
    answer = { status: 202 };
    await open({ format: 'teams', url }).sendIncidents(failed(), false);
    const run = (part: string): object => ({
      type: 'RichTextBlock',
      inlines: [{ type: 'TextRun', text: expect.stringContaining(part) as string }],
    });
    expect(bodies()).toMatchObject([
      {
        type: 'message',
        attachments: [
          {
            contentType: 'application/vnd.microsoft.card.adaptive',
            content: { type: 'AdaptiveCard', body: [run(NAME), run('Check the firewall.')] },
          },
        ],
      },
    ]);
  });

  it('triggers and resolves one alert in PagerDuty', async () => {
    const channel = open({ format: 'pagerduty', url, routingKeyFile: file('routing', 'R0UT1NG\n') });
    await channel.sendIncidents(failed(), false);
    await channel.sendIncidents(failed(), true);
    await channel.sendTest('ada');
    const [trigger, resolve, test, endOfTest] = bodies() as { dedup_key: string }[];
    expect(trigger).toMatchObject({
      routing_key: 'R0UT1NG',
      event_action: 'trigger',
      payload: {
        summary: `Drill failed (cluster "${NAME}").`,
        source: NAME,
        severity: 'critical',
        class: 'drill.failed',
      },
    });
    expect(resolve).toEqual({
      routing_key: 'R0UT1NG',
      event_action: 'resolve',
      dedup_key: trigger!.dedup_key,
    });
    expect(test).toMatchObject({ event_action: 'trigger', payload: { severity: 'info' } });
    expect(test!.dedup_key).not.toBe(trigger!.dedup_key);
    expect(endOfTest).toMatchObject({ event_action: 'resolve', dedup_key: test!.dedup_key });
  });

  it('pings a heartbeat URL, and tests it without changing the state of the check', async () => {
    const channel = open({ format: 'heartbeat', url: `${url}/?create=1` });
    await channel.ping('success', 'fine');
    await channel.ping('fail', 'late');
    await channel.sendTest('ada');
    expect(received.map((each) => each.path)).toEqual(
      ['/', '/fail', '/log'].map((end) => `/secret-path${end}?create=1`),
    );
  });

  it('gives Uptime Kuma the state in the query of its push URL', async () => {
    const channel = open({ format: 'heartbeat', url: `${url}/api/push/token?status=up&msg=OK&ping=` });
    await channel.ping('success', 'fine');
    await channel.ping('fail', 'late');
    await channel.sendTest('ada');
    expect(received.map((each) => `${each.method} ${each.path}`)).toEqual([
      'GET /secret-path/api/push/token?status=up&msg=fine&ping=',
      'GET /secret-path/api/push/token?status=down&msg=late&ping=',
      expect.stringContaining('GET /secret-path/api/push/token?status=up&msg='),
    ]);
  });

  it('carries the headers of a file, which cannot replace the signature', async () => {
    const headersFile = file('headers', 'Authorization: Bearer a:b\r\n\nX-Kloset-Signature: other\n');
    await open({ url, secretFile: file('secret', 'hush'), headersFile }).sendTest('ada');
    const { headers, body } = received[0]!;
    expect(headers.authorization).toBe('Bearer a:b');
    expect(verifyWebhook({ secret: 'hush', header: headers['x-kloset-signature'], body })).toBe(true);
    expect(bodies()).toMatchObject([
      { type: 'webhook.test', summary: 'This is a test of webhook hook, sent by ada.' },
    ]);
  });

  it.each([
    [
      'slack',
      { status: 429, headers: { 'retry-after': '30' } },
      { retryable: true, context: { retryAfterMs: 30_000 } },
    ],
    [
      'slack',
      { status: 404, body: 'no_service' },
      { retryable: false, message: expect.stringMatching(/404 no_service\.$/) as string },
    ],
    [
      'teams',
      { status: 200, body: 'Microsoft Teams endpoint returned HTTP error 429 with ContextId 1' },
      { retryable: true },
    ],
    [
      'teams',
      { status: 200, body: 'Microsoft Teams endpoint returned HTTP error 413' },
      { retryable: false },
    ],
    ['heartbeat', { status: 200, body: 'OK (not found)' }, { code: 'webhook.refused' }],
  ] as const)('fails when %s answers %j', async (format, given, expected) => {
    answer = given;
    const error = await open({ format, url })
      .sendTest('ada')
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject(expected);
    expect(String(error)).not.toContain('secret-path');
  });

  it.each([
    ['urlFile', 'hooks.example.net/s3cr3t'],
    ['urlFile', '\n'],
    ['headersFile', 's3cr3t'],
  ])('is not sent, and names no secret, if %s holds %j', async (key, content) => {
    const urlFile = file('good', url);
    const error = await open({ format: 'slack', urlFile, [key]: file('bad', content) })
      .sendTest('ada')
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'secret.unreadable', retryable: true });
    expect([received, String(error).includes('s3cr3t')]).toEqual([[], false]);
  });
});

describe('an e-mail', () => {
  let certificates: Certificates;
  let server: SMTPServer;
  let mails: { secure: boolean; user: unknown; to: string[]; message: string }[];
  beforeAll(async () => {
    certificates = await makeCertificates(path.join(folder, 'tls'), { intermediateCa: true });
  });
  afterEach(() => new Promise<void>((resolve) => server.close(resolve)));

  const reject = (responseCode: number): Error => Object.assign(new Error('No.'), { responseCode });

  async function listen(options: SMTPServerOptions = {}): Promise<string> {
    mails = [];
    server = new SMTPServer({
      key: readFileSync(certificates.server.key),
      cert: readFileSync(certificates.server.cert),
      authOptional: true,
      disableReverseLookup: true,
      closeTimeout: 100,
      onAuth: ({ username, password }, _session, done) =>
        done(password === 'hush' ? null : reject(535), { user: username }),
      onData(stream, { secure, user, envelope }, done) {
        void text(stream).then((message) => {
          mails.push({ secure, user, to: envelope.rcptTo.map(({ address }) => address), message });
          done();
        });
      },
      ...options,
    });
    server.on('error', () => undefined);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return `${options.secure === true ? 'smtps' : 'smtp'}://127.0.0.1:${(server.server.address() as AddressInfo).port}`;
  }
  const mailer = (url: string, email: object = {}, more: object = {}): Channel =>
    open({
      format: 'email',
      url,
      caFile: certificates.ca,
      ...more,
      email: { from: 'Backups <kloset@example.net>', to: ['a@example.net', 'b@example.net'], ...email },
    });

  it.each([
    ['STARTTLS', false],
    ['implicit TLS', true],
  ])('is sent as plain text over %s, with the same id on a second attempt', async (_name, secure) => {
    const channel = mailer(await listen({ secure }), {
      user: 'kloset',
      passwordFile: file('password', 'hush\n'),
    });
    const incidents = failed('', 'a\r\nBcc: c');
    await channel.sendIncidents(incidents, true);
    await channel.sendIncidents(incidents, true);
    expect(mails[0]).toMatchObject({ secure: true, user: 'kloset', to: ['a@example.net', 'b@example.net'] });
    const [first, second] = mails.map(({ message }) => message) as [string, string];
    expect(first).toMatch(/^Subject: .*RESOLVED.*Drill.failed/m);
    expect(first).toContain('cluster "a\\u000d\\nBcc: c"');
    expect(first).toMatch(/^Content-Type: text\/plain/m);
    expect(second).toContain(/^Message-ID: .*$/m.exec(first)![0]);
  });

  it('goes to a server without STARTTLS only if that is allowed', async () => {
    const url = await listen({ disabledCommands: ['STARTTLS'] });
    await expect(mailer(url).sendIncidents(failed(), false)).rejects.toMatchObject({
      code: 'webhook.refused',
    });
    await mailer(url, { requireTls: false }).sendIncidents(failed(), false);
    expect(mails).toMatchObject([{ secure: false }]);
  });

  it('is not sent with a wrong password, to an untrusted server, or to a private address by default', async () => {
    const url = await listen();
    const send = (email: object, more?: object): Promise<void> =>
      mailer(url, email, more).sendIncidents(failed(), false);
    await expect(send({ user: 'kloset', passwordFile: file('wrong', 'x') })).rejects.toMatchObject({
      retryable: false,
    });
    await expect(send({}, { caFile: certificates.stranger.ca })).rejects.toMatchObject({
      code: 'webhook.unreachable',
    });
    await expect(send({}, { allowPrivate: false })).rejects.toMatchObject({
      code: 'webhook.forbidden-address',
    });
    expect(mails).toEqual([]);
  });

  it.each([
    [451, true],
    [550, false],
  ])('fails when the server answers one recipient with %i; retryable: %s', async (status, retryable) => {
    const url = await listen({
      onRcptTo: ({ address }, _session, done) => done(address === 'b@example.net' ? reject(status) : null),
    });
    await expect(mailer(url).sendIncidents(failed(), false)).rejects.toMatchObject({ retryable });
  });
});

it.each([
  [{ url: 'https://a.example.net' }, 'secretFile is missing'],
  [{ format: 'slack' }, 'url is missing'],
  [{ format: 'slack', url: 'https://a.example.net', urlFile: 'url' }, 'urlFile conflicts with url'],
  [
    { format: 'slack', urlFile: 'url', routingKeyFile: 'key' },
    'routingKeyFile is for the format pagerduty only',
  ],
  [{ format: 'pagerduty' }, 'routingKeyFile is missing'],
  [{ format: 'email', url: 'https://a.example.net' }, 'url is not an smtp://'],
  [
    { format: 'email', urlFile: 'url', email: { from: 'a@b', to: ['c@d, e@f'] as string[] } },
    'is not one e-mail address',
  ],
] as const)('the configuration refuses the webhook %j', (webhook, message) => {
  expect(() => open(webhook)).toThrow(message);
});
