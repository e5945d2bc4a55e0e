import { once } from 'node:events';
import { rename, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { describeWith, requireEtcd, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { call, until } from './spec-support/call.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

const folder = temporaryFolder();
const THROUGH_API = '--api https://backups.example.net/kloset --cluster shop';

await describeWith(Promise.all([requireRedis(), requireEtcd()]), "a team's advice", ([program]) => {
  const received: string[] = [];
  let receiver: Server;
  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    for (const name of 'abcdef') await etcd.etcdctl(['put', `/app/${name}`, 'value']);
    await store.backUp('shop', etcd.endpoints);
    await etcd.etcdctl(['del', '/app/a', '/app/e']);
    await store.backUp('shop', etcd.endpoints);
    receiver = createServer((request, response) => {
      void text(request).then((body) => {
        received.push(`${request.url!} ${body}`);
        response.end();
      });
    }).listen(0, '127.0.0.1');
    await once(receiver, 'listening');
    const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const hook = (name: string) => ({ name, url: `${origin}/${name}`, allowPrivate: true });
    const secretFile = path.join(folder, 'secret');
    await writeFile(secretFile, `whsec_${Buffer.alloc(32, 1).toString('base64')}`, { mode: 0o600 });
    const labels = { team: 'red' };
    return {
      api: { publicUrl: 'https://backups.example.net/kloset/' },
      clusters: { shop: { store: 'main', endpoints: [...etcd.endpoints], labels } },
      webhooks: [
        { ...hook('team'), format: 'slack', clusters: labels },
        { ...hook('platform'), format: 'slack' },
        { ...hook('events'), secretFile, clusters: labels },
      ],
    };
  });
  afterAll(() => void receiver.close());

  const awaitMessage = async (channel: string, part: string): Promise<string> =>
    (await until(
      () => received.find((each) => each.startsWith(`/${channel} `) && each.includes(part)),
      (message) => message !== undefined,
    ))!;
  const listProblems = async (key: 'red-viewer' | 'red-operator' | 'admin') =>
    (await call(system.api, 'listOpenProblems', 200, { key })).body.items;

  it('addresses the cluster through the API in messages, events and responses', async () => {
    const ofLatest = {
      key: 'red-viewer',
      params: { snapshot: 'latest' },
      query: { cluster: 'shop' },
    } as const;
    const texts = [
      await awaitMessage('team', 'Mass deletion'),
      await awaitMessage('events', 'problem.opened'),
      await awaitMessage('events', 'cluster.mass-deletion'),
      JSON.stringify(await listProblems('red-viewer')),
      JSON.stringify((await call(system.api, 'readRecovery', 200, ofLatest)).body.ways),
      JSON.stringify((await call(system.api, 'readLookCommands', 200, ofLatest)).body),
    ];
    for (const each of texts) {
      expect(each).toContain(THROUGH_API);
      expect(each).not.toMatch(/--store|setup|owner key/);
    }
  });

  it('names the store, the owner key and the platform team if the API lacks that key', async () => {
    const { identityFile, url } = system.store;
    await rename(identityFile, `${identityFile}.away`);
    const [problem] = await listProblems('red-operator');
    await rename(`${identityFile}.away`, identityFile);
    expect(problem).toMatchObject({
      command: `etcd-kloset recover latest --store ${url} --cluster shop --revision 7 --key-file identity.txt`,
      commandNote: expect.stringContaining('the platform team runs this') as string,
    });
  });

  it('lists a missing worker last, and keeps its steps for the platform team', async () => {
    await call(system.api, 'requestBackup', 202, { params: { cluster: 'shop' } });
    expect(await awaitMessage('platform', 'No worker')).toContain('Start a snapshot worker');
    for (const channel of ['team', 'events'])
      expect(await awaitMessage(channel, 'No worker')).toContain('The platform team has to fix this.');
    expect((await listProblems('red-operator')).at(-1)).toMatchObject({
      code: 'worker.stopped',
      isForPlatformTeam: true,
      remedy: 'The platform team has to fix this.',
    });
    const readHealthCodes = async (key: 'red-operator' | 'admin'): Promise<string[]> =>
      (
        await call(system.api, 'readCluster', 200, { key, params: { cluster: 'shop' } })
      ).body.status.health.problems.map(({ code }) => code);
    expect(await readHealthCodes('admin')).toEqual(['worker.stopped', 'etcd.mass-deletion']);
    expect(await readHealthCodes('red-operator')).toEqual(['etcd.mass-deletion', 'worker.stopped']);
  });
});
