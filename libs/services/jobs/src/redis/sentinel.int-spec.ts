import { readFileSync } from 'node:fs';
import {
  describeWith,
  makeCertificates,
  RedisSentinels,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { connectRedis, type ConnectRedisOptions, type RedisHandle } from './connect-redis.ts';
import { orRedisError } from './redis-errors.ts';

const folder = temporaryFolder();

await describeWith(
  requireRedis(),
  'Redis behind Sentinels with TLS and a password of their own',
  (program) => {
    let group: RedisSentinels;
    let ca: Buffer;
    let url: string;
    const handles: RedisHandle[] = [];
    beforeAll(async () => {
      const certificates = await makeCertificates(folder);
      ca = readFileSync(certificates.ca);
      group = await RedisSentinels.start(program, {
        password: 'first',
        sentinelPassword: 'second',
        certificates,
      });
      url = `${group.url}?sentinelPassword=second`;
    });
    afterEach(() => Promise.all(handles.splice(0).map((handle) => handle.close())));
    afterAll(() => group.stop());

    function connect(options: ConnectRedisOptions): RedisHandle {
      const handle = connectRedis({ tls: { ca }, ...options });
      handles.push(handle);
      return handle;
    }
    const readFirstError = (wrongUrl: string): Promise<Error> =>
      new Promise((onError) => connect({ url: wrongUrl, onError }));

    it('is used with the database of the URL', async () => {
      await connect({ url: url.replace('/main', '/main/3') }).client.set('key', 'value');
      expect(await connect({ url }).client.info('keyspace')).toContain('db3:keys=1');
    });

    it('names a wrong master', async () => {
      expect((await readFirstError(url.replace('/main', '/other'))).message).toBe(
        'The Sentinels know no master named other.',
      );
    });

    it('says that the Sentinels need their own password', async () => {
      expect(await readFirstError(group.url)).toMatchObject({
        code: 'redis.denied',
        advice: expect.stringContaining('sentinelPassword') as string,
      });
    });

    it('says how to write the URL if it names a Sentinel as the server', async () => {
      expect(await readFirstError(`rediss://:second@127.0.0.1:${group.sentinelPorts[0]!}`)).toMatchObject({
        message: expect.stringContaining('it is the address of a Sentinel') as string,
        advice: expect.stringContaining('redis+sentinel://') as string,
      });
    });

    it('follows a failover from a frozen master while one Sentinel is down, and prints nothing', async () => {
      const printed = jest.spyOn(console, 'error');
      const { client } = connect({ url });
      await client.set('before', '1');
      await client.wait(1, 0);
      await group.sentinels[0]!.kill();
      group.master.pause();
      expect(await client.get('before')).toBe('1');
      expect(await client.info('server')).toContain(`tcp_port:${group.replicaPort}`);
      expect(printed).not.toHaveBeenCalled();
    });

    it('is reported as unreachable when no Sentinel answers, and the client can be closed', async () => {
      await Promise.all(group.sentinels.map((sentinel) => sentinel.kill()));
      const errors: Error[] = [];
      const redis = connect({ url, failFast: true, onError: (error) => errors.push(error) });
      await expect(orRedisError(redis.client.ping())).rejects.toMatchObject({ code: 'redis.unreachable' });
      expect((await pollUntil(() => errors[0])).message).toBe('No Sentinel of Redis answers.');
    });
  },
);
