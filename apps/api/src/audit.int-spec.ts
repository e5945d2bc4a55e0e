import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type CloudEvent, emitEvent } from '@etcd-kloset/jobs/internal';
import { describeWith, requireEtcd, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { clusterByName, recordAccess } from '@etcd-kloset/kloset';
import { AccessLogService } from './audit/access-log.service.ts';
import { call, until } from './spec-support/call.ts';
import { openEventStream } from './spec-support/read-events.ts';
import { type KeyName } from './spec-support/test-api.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

type IncidentEvent = CloudEvent<'problem.opened'>;

const secretFile = path.join(temporaryFolder(), 'secret');

await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'the API', ([program]) => {
  const received: { readonly url: string | undefined; readonly event: IncidentEvent }[] = [];
  const receiver = createServer((request, response) => {
    void json(request).then((event) => {
      received.push({ url: request.url, event: event as IncidentEvent });
      response.writeHead(204).end();
    });
  });
  const listReceived = (webhook: string, code: string): IncidentEvent[] =>
    received.flatMap(({ url, event }) =>
      url === `/${webhook}` && event.type.startsWith('problem.') && event.data.code === code ? event : [],
    );
  let snapshot: string;

  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    for (const name of 'abcdef') await etcd.etcdctl(['put', `/app/${name}`, 'value']);
    snapshot = await store.backUp('shop', etcd.endpoints);
    await store.backUp('blue', etcd.endpoints);
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(secretFile, 's'.repeat(64), { mode: 0o600 });
    const webhook = (name: string) => ({
      name,
      url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/${name}`,
      secretFile,
      allowPrivate: true,
    });
    const blue = { store: 'main', endpoints: [...etcd.endpoints] };
    return {
      clusters: { blue, shop: { ...blue, labels: { team: 'red' } } },
      webhooks: [
        { ...webhook('default'), clusters: { team: 'red' } },
        { ...webhook('listed'), events: ['problem.opened', 'problem.resolved'] },
      ],
    };
  });
  afterAll(() => void receiver.close());

  const authorize = (key: KeyName) => ({ authorization: `Bearer ${system.api.tokens[key]}` });
  const readAudit = async () =>
    (await call(system.api, 'readAuditReport', 200, { key: 'viewer', query: { cluster: 'shop' } })).body
      .items[0]!;
  const download = async (key: KeyName): Promise<number> => {
    const response = await fetch(`${system.api.url}/v1/snapshots/${snapshot}/download`, {
      headers: authorize(key),
    });
    await response.arrayBuffer();
    return response.status;
  };
  async function readIncidentEvent(key: KeyName, type: string, code: string): Promise<IncidentEvent> {
    const stream = await openEventStream(`${system.api.url}/v1/events?type=${type}`, {
      ...authorize(key),
      'last-event-id': '0-0',
    });
    const event = await until(
      async () => (await stream.next())!.data as IncidentEvent,
      ({ data }) => data.code === code,
    );
    stream.close();
    return event;
  }

  it('publishes the start and the end of a problem once on the stream, to webhooks and in the journal', async () => {
    const code = 'etcd.mass-deletion';
    await system.etcd.etcdctl(['del', '/app/a', '/app/f']);
    await system.store.backUp('shop', system.etcd.endpoints);
    await call(system.api, 'readCluster', 200, { params: { cluster: 'shop' } });
    const { data } = await readIncidentEvent('red-viewer', 'problem.opened', code);
    expect(data.command).toContain('--store STORE');
    const metrics = await (await fetch(`${system.api.url}/metrics`, { headers: authorize('viewer') })).text();
    expect(metrics).toContain('cluster="shop",label_team="red",cluster_labels=",team=red,"');
    expect(metrics).toMatch(/^kloset_cluster_healthy\{cluster="shop".* 0$/m);
    const { items } = (await call(system.api, 'listOpenProblems', 200)).body;
    await call(system.api, 'confirmIncidents', 200, {
      params: { cluster: 'shop' },
      body: { incidents: [items.find(({ id }) => id === data.problem)!.incident!] },
    });
    await readIncidentEvent('viewer', 'problem.resolved', code);
    expect(await readIncidentEvent('red-viewer', 'incident.confirmed', code)).toMatchObject({
      data: { cluster: 'shop', requestedBy: 'admin' },
    });
    const incidents = await until(
      async () => (await readAudit()).incidents.filter((each) => each.code === code),
      (found) => found.some(({ endedAt }) => endedAt !== null),
    );
    expect(incidents).toHaveLength(1);
    for (const webhook of ['default', 'listed']) {
      const events = await until(
        () => listReceived(webhook, code),
        ({ length }) => length >= 2,
      );
      expect(events.map(({ type }) => type).sort()).toEqual(['problem.opened', 'problem.resolved']);
    }
  });

  it('tells a team only of its own clusters in an incident', async () => {
    const incident = {
      problem: 'full',
      code: 'store.full',
      title: 'Store full',
      severity: 'critical',
      since: '',
      cause: '',
      remedy: '',
    } as const;
    for (const clusters of [['blue'], ['blue', 'shop']])
      await emitEvent(system.api.boot.redis, 'problem.opened', { ...incident, consequences: [], clusters });
    const narrowed = { data: { clusters: ['shop'] }, summary: 'Store full (cluster "shop").' };
    expect(await readIncidentEvent('red-viewer', 'problem.opened', incident.code)).toMatchObject(narrowed);
    expect(
      await until(
        () => listReceived('default', incident.code),
        ({ length }) => length > 0,
      ),
    ).toMatchObject([narrowed]);
  });

  it('lets a requester back up, but neither download nor confirm a new cluster', async () => {
    const request = { key: 'requester', params: { cluster: 'shop' } } as const;
    await call(system.api, 'requestBackup', 202, request);
    await call(system.api, 'confirmIncidents', 403, { ...request, body: { incidents: ['new-cluster/a'] } });
    expect(await download('requester')).toBe(403);
  });

  it('names the caller who registered a cluster, also after it was retired', async () => {
    await call(system.api, 'putCluster', 201, {
      params: { cluster: 'new' },
      body: { store: 'main', endpoints: system.etcd.endpoints },
    });
    await system.store.backUp('new', system.etcd.endpoints);
    await call(system.api, 'deleteCluster', 204, { params: { cluster: 'new' } });
    const { body } = await until(
      () => call(system.api, 'readAuditReport', 200),
      (page) => page.body.items.length === 3,
    );
    expect(body.items[1]!.access).toContainEqual(
      expect.objectContaining({ actor: 'admin', action: 'cluster', detail: 'registered' }),
    );
    const single = await call(system.api, 'readAuditReport', 200, { query: { cluster: 'new' } });
    expect(single.body.items).toMatchObject([{ cluster: 'new' }]);
  });

  it('emits an event for a recovery on the command line', async () => {
    const { store, ring } = await system.api.boot.stores.open('main', 'read');
    await recordAccess(
      clusterByName(store, ring, 'blue'),
      { action: 'recover', detail: 'on cp1' },
      { actor: 'ann@laptop', warn: jest.fn() },
    );
    const stream = await openEventStream(`${system.api.url}/v1/events?type=restore.started`, {
      ...authorize('viewer'),
      'last-event-id': '0-0',
    });
    expect((await stream.next())!.data).toMatchObject({
      data: { cluster: 'blue', requestedBy: 'ann@laptop' },
    });
    stream.close();
  });

  it('keeps downloads and reads when Redis is emptied, and reports them only to their team', async () => {
    expect(await download('operator')).toBe(200);
    for (const key of ['/app/a', '/app/b'])
      await call(system.api, 'readKeyValue', 200, { key: 'reader', params: { snapshot }, query: { key } });
    await system.api.boot.redis.client.flushall();
    expect((await readAudit()).access.filter((each) => each.snapshot === snapshot)).toMatchObject([
      { actor: 'operator', action: 'download' },
      { actor: 'reader', action: 'read' },
    ]);
    const csv = await (
      await fetch(`${system.api.url}/v1/audit/csv`, { headers: authorize('red-viewer') })
    ).text();
    expect(csv).toContain(`,download,,operator,${snapshot},`);
    expect(new Set(csv.match(/^\w+(?=,)/gm))).toEqual(new Set(['cluster', 'shop']));
    const filtered = await fetch(`${system.api.url}/v1/audit/csv?user=READ`, {
      headers: authorize('viewer'),
    });
    expect(new Set((await filtered.text()).match(/(?<=^\w+,access,[^,]+,,\w+,,)\w+/gm))).toEqual(
      new Set(['reader']),
    );
    await call(system.api, 'readAuditReport', 404, { key: 'red-viewer', query: { cluster: 'blue' } });
    await call(system.api, 'exportAuditReport', 422, { query: { from: '2001-01-01' } });
  });

  describe.each([
    ['a body', 'value?key=/app/a', 'reader'],
    ['a stream', 'download', 'operator'],
    ['an empty stream', 'diff?before=SNAPSHOT', 'reader'],
    ['an answer', 'keys', 'operator'],
  ] as const)('with a route that sends %s', (_, route, key) => {
    const request = async (): Promise<number> => {
      const url = `${system.api.url}/v1/snapshots/SNAPSHOT/${route}`.replaceAll('SNAPSHOT', snapshot);
      const response = await fetch(url, { headers: authorize(key) });
      await response.arrayBuffer();
      return response.status;
    };
    afterEach(() => void jest.restoreAllMocks());

    it('responds only after the entry is stored', async () => {
      const steps: string[] = [];
      jest.spyOn(AccessLogService.prototype, 'record').mockImplementation(async () => {
        await sleep(100);
        steps.push('stored');
      });
      steps.push(`status ${await request()}`);
      expect(steps).toEqual(['stored', 'status 200']);
    });

    it('responds although recording the entry throws', async () => {
      jest.spyOn(AccessLogService.prototype, 'record').mockRejectedValue(new Error('broken'));
      expect(await request()).toBe(200);
    });
  });

  it('sends a download although the journal cannot be written', async () => {
    const { store } = await system.api.boot.stores.open('main', 'read');
    const journal = path.join(fileURLToPath(store.storage.url), 'journal');
    rmSync(journal, { recursive: true, maxRetries: 3 });
    writeFileSync(journal, '');
    expect(await download('operator')).toBe(200);
  });
});
