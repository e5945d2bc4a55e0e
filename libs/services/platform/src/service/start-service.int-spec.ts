import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DynamicModule, type OnApplicationBootstrap, type OnApplicationShutdown } from '@nestjs/common';
import { connectRedis } from '@etcd-kloset/jobs/internal';
import {
  describeWith,
  reserveFreePorts,
  makeCertificates,
  RedisServer,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type ConfigurationInput } from '../config/schema/file-schema.ts';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { type HealthReport } from '../health/health-registry.ts';
import { createLogger } from '../logs/logger.ts';
import { type Boot, type ServiceName } from './boot.ts';
import { createServiceInfrastructure } from './create-boot.ts';
import { type ModuleFactory, type RunningService, startService, combineModules } from './start-service.ts';

const folder = temporaryFolder();

await describeWith(requireRedis(), 'services within a process', (program) => {
  let redis: RedisServer;
  let service: RunningService | undefined;
  const lines: string[] = [];

  beforeAll(async () => {
    redis = await RedisServer.start(program);
  });
  afterAll(async () => {
    await redis.stop();
  });
  afterEach(async () => {
    await service?.stop();
    service = undefined;
    lines.length = 0;
  });

  function boot(given: ConfigurationInput = {}, name: ServiceName = 'embedded'): Promise<Boot> {
    const config = buildConfigurationFromObject(
      { redis: { url: redis.url }, ops: { port: 0 }, ...given },
      { folder },
    );
    const log = createLogger({ service: name, destination: { write: (line) => lines.push(line) } });
    return createServiceInfrastructure({ service: name, config, log });
  }

  const nothing: ModuleFactory = () => ({ module: Empty });

  async function ready(): Promise<HealthReport & { http: number }> {
    const answer = await fetch(`http://127.0.0.1:${service!.ops.port}/readyz`);
    return { ...((await answer.json()) as HealthReport), http: answer.status };
  }

  it('share one boot, and end with it', async () => {
    const happened: string[] = [];
    const made = await boot();
    service = await startService(made, combineModules(telling('a', happened), telling('b', happened)));
    expect(happened.sort()).toEqual(['a begins with embedded', 'b begins with embedded']);
    await service.stop();
    expect(happened.slice(2).sort()).toEqual(['a ends', 'b ends']);
    expect(made.shutdownController.asked.aborted).toBe(true);
    await expect(ready()).rejects.toThrow();
    await whenEnded(made);
  });

  it('leave nothing behind when one of them does not start', async () => {
    const made = await boot();
    const fails: ModuleFactory = () => {
      throw new Error('no spool folder');
    };
    await expect(startService(made, fails)).rejects.toThrow('no spool folder');
    await whenEnded(made);
  });

  it('report an unavailable store, and stay ready', async () => {
    service = await startService(await boot({ stores: { main: { url: './away' } } }), nothing);
    expect(await ready()).toMatchObject({ http: 200, status: 'ok' });
    for (;;) {
      const { http, checks } = await ready();
      expect(http).toBe(200);
      if (checks['store main']?.status === 'failed') break;
      expect(checks['store main']).toEqual({ critical: false, status: 'unknown' });
      await sleep(10);
    }
  });

  it('connect to Redis over TLS with the configured files', async () => {
    const certificates = await makeCertificates(path.join(folder, 'tls'));
    const { ca, server } = certificates;
    const { cert: certFile, key: keyFile } = await certificates.client('kloset');
    const [port] = await reserveFreePorts(1);
    const closed = await RedisServer.start(program, {
      args: [
        ...['--tls-port', String(port), '--tls-cert-file', server.cert, '--tls-key-file', server.key],
        ...['--tls-ca-cert-file', ca, '--tls-auth-clients', 'yes'],
      ],
    });
    const url = `rediss://localhost:${port}`;
    service = await startService(
      await boot({ redis: { url, tls: { caFile: ca, certFile, keyFile } } }),
      nothing,
    );
    expect(await ready()).toMatchObject({ http: 200, checks: { redis: { status: 'ok' } } });
    await service.stop();
    await closed.stop();
  });

  it('are not ready on a Redis replica, and reconnect to find the primary', async () => {
    const other = await RedisServer.start(program);
    service = await startService(await boot({ redis: { url: other.url } }), nothing);
    const admin = connectRedis({ url: other.url });
    await admin.client.replicaof('127.0.0.1', redis.port);
    let report = await ready();
    for (; report.http === 200; report = await ready()) await sleep(50);
    expect(report.checks['redis']?.code).toBe('redis.read-only');
    await admin.client.replicaof('NO', 'ONE');
    while ((await ready()).http !== 200) await sleep(50);
    await admin.close();
    await service.stop();
    await other.stop();
  });

  it('are not ready without a store that the configuration requires', async () => {
    const given = { stores: { main: { url: './away' } }, ops: { port: 0, requiredStores: ['main'] } };
    service = await startService(await boot(given), nothing);
    expect(await ready()).toMatchObject({
      http: 503,
      status: 'failed',
      checks: { redis: { status: 'ok' }, 'store main': { critical: true, status: 'failed' } },
    });
  });

  it.each([
    ['chunk-worker', []],
    ['storage-writer', ['store b']],
    ['snapshot-worker', ['store a']],
    ['api', ['store a', 'store b']],
  ] as const)('check the health of only the stores that they use: %s', async (name, stores) => {
    const given: ConfigurationInput = {
      stores: { a: { url: './a' }, b: { url: 's3://s3.example/b' } },
      workers: { snapshot: { stores: ['a'] }, storage: { kinds: ['s3'] } },
    };
    const made = await boot(given, name);
    const { checks } = await made.health.checkReadiness();
    expect(Object.keys(checks).filter((each) => each.startsWith('store'))).toEqual(stores);
    await made.close();
  });

  it('count the requests to stores and their errors', async () => {
    const made = await boot({ stores: { main: { url: './away' } } });
    await made.stores.checkHealth('main');
    const text = await made.telemetry.renderPrometheusMetrics();
    await made.close();
    expect(text).toMatch(/^kloset_store_request_seconds_count\{store="main",operation="[a-z]+"\} [1-9]/m);
    expect(text).toMatch(/^kloset_store_errors_total\{store="main",code="storage\.[a-z-]+"\} [1-9]/m);
  });
});

/** Waits until the client notices that its connection is closed. */
async function whenEnded({ redis }: Boot): Promise<void> {
  while (redis.client.status !== 'end') await sleep(5);
}

class Empty {
  readonly isEmpty = true;
}

function telling(name: string, happened: string[]): ModuleFactory {
  class Telling implements OnApplicationBootstrap, OnApplicationShutdown {
    onApplicationBootstrap(): void {
      happened.push(`${name} begins with ${service}`);
    }
    onApplicationShutdown(): void {
      happened.push(`${name} ends`);
    }
  }
  let service = '';
  return (boot): DynamicModule => {
    service = boot.service;
    return {
      module: class extends Empty {},
      providers: [{ provide: name, useFactory: () => new Telling() }],
    };
  };
}
