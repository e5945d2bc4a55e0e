import { createServer } from 'node:net';
import path from 'node:path';
import { describeWith, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { findFreePort } from '../redis/embedded-redis.ts';
import { startDemoEtcd } from './demo-etcd.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd(), 'the demo’s etcd', ({ etcd }) => {
  const before = process.env['PATH'];

  beforeAll(() => {
    process.env['PATH'] = `${path.dirname(etcd)}:${before ?? ''}`;
  });
  afterAll(() => {
    process.env['PATH'] = before;
  });

  it('waits until the processes of a killed run have released its ports', async () => {
    const taken = new Set<number>();
    const client = await findFreePort(taken);
    taken.add(client);
    const left = createServer().listen(client, '127.0.0.1');
    const starting = startDemoEtcd(folder, [{ client, peer: await findFreePort(taken) }]);
    setTimeout(() => left.close(), 300);
    const started = await starting;
    await started.stop();
    expect(started.endpoints).toEqual([`http://127.0.0.1:${client}`]);
  });

  it('is never given a port that is already taken', async () => {
    const free = Array.from({ length: 20 }, (_, at) => 12_000 + at);
    const taken = new Set(
      Array.from({ length: 5000 }, (_, at) => 10_000 + at).filter((port) => !free.includes(port)),
    );
    expect(free).toContain(await findFreePort(taken));
  });
});
