import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { checkDependencies } from './check-dependencies.ts';

const probeCluster = (): Promise<void> => Promise.resolve();

describe('an OpenID Connect provider', () => {
  it('must report the configured issuer', async () => {
    let document: object | undefined;
    const server = createHttpServer((_, answer) => answer.end(JSON.stringify(document))).listen(
      0,
      '127.0.0.1',
    );
    await once(server, 'listening');
    const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const reach = async (): Promise<unknown> => {
      const openid = { issuer, clientId: 'x', groups: [{ group: 'a', role: 'admin' as const }] };
      // Avoid the default Redis address.
      const redis = { url: issuer.replace('http', 'redis') };
      const config = buildConfigurationFromObject({ redis, api: { publicUrl: 'http://x', openid } });
      const reached = await checkDependencies(config, {
        environment: {},
        onWarning: () => undefined,
        probeCluster,
      });
      return reached.find(({ kind }) => kind === 'openid')!.error;
    };
    document = { issuer };
    expect(await reach()).toBeUndefined();
    document = { issuer: `${issuer}/realm` };
    expect(await reach()).toMatchObject({
      code: 'openid.other-issuer',
      message: expect.stringContaining('/realm.') as string,
    });
    document = {};
    expect(await reach()).toMatchObject({ code: 'openid.other-issuer' });
    server.close();
    server.closeAllConnections();
    expect(await reach()).toMatchObject({ code: 'openid.unreachable' });
  });
});

describe('a Redis that does not answer', () => {
  it('is only a warning if none is configured, because `npm start` runs its own', async () => {
    // Stands in for the default address, where a real Redis may be running.
    const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `redis://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const config = buildConfigurationFromObject({ redis: { url } });
    const warnings: string[] = [];
    const options = {
      environment: {},
      onWarning: (sentence: string) => warnings.push(sentence),
      probeCluster,
    };
    try {
      const named = await checkDependencies(config, options);
      expect(named).toEqual([
        expect.objectContaining({ kind: 'redis', error: expect.anything() as unknown }),
      ]);
      expect(warnings).toEqual([]);
      expect(
        await checkDependencies({ ...config, redis: { ...config.redis, source: 'default' } }, options),
      ).toEqual([]);
      expect(warnings).toEqual([expect.stringContaining('`npm start` starts its own Redis')]);
    } finally {
      server.close();
    }
  });
});
