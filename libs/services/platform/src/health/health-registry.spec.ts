import { setTimeout as sleep } from 'node:timers/promises';
import { KlosetError } from '@etcd-kloset/errors';
import { createHealthRegistry } from './health-registry.ts';

const never = (): Promise<never> => new Promise(() => undefined);
const fine = (): Promise<undefined> => Promise.resolve(undefined);
const fails = (error: Error) => (): Promise<never> => Promise.reject(error);

describe('readiness', () => {
  it('depends only on critical checks, and reports the others', async () => {
    const health = createHealthRegistry();
    health.registerReadinessCheck('redis', () => Promise.resolve({ ms: 1 }), { critical: true });
    health.registerReadinessCheck(
      'store main',
      fails(new KlosetError('storage.unreachable', 'It does not answer.')),
      {
        critical: false,
      },
    );
    expect((await health.checkReadiness()).checks['store main']).toEqual({
      critical: false,
      status: 'unknown',
    });
    await sleep(0);
    expect(await health.checkReadiness()).toEqual({
      status: 'ok',
      checks: {
        redis: { critical: true, status: 'ok', details: { ms: 1 } },
        'store main': {
          critical: false,
          status: 'failed',
          code: 'storage.unreachable',
          message: 'It does not answer.',
        },
      },
    });
    health.registerReadinessCheck('disk', fails(new Error('full')), { critical: true });
    expect(await health.checkReadiness()).toMatchObject({
      status: 'failed',
      checks: { disk: { message: 'full' } },
    });
  });

  it('does not wait for a non-critical check that hangs', async () => {
    const health = createHealthRegistry();
    health.registerReadinessCheck('store main', never, { critical: false });
    expect(await health.checkReadiness()).toMatchObject({ status: 'ok' });
  });

  it('fails if a critical check hangs', async () => {
    const health = createHealthRegistry();
    let aborted = false;
    const hangs = (signal: AbortSignal): Promise<never> => {
      signal.addEventListener('abort', () => (aborted = true));
      return never();
    };
    health.registerReadinessCheck('redis', hangs, { critical: true, timeoutMs: 10 });
    expect(await health.checkReadiness()).toMatchObject({
      status: 'failed',
      checks: { redis: { message: 'redis did not answer within 0.01 s.' } },
    });
    expect(aborted).toBe(true);
  });

  it('runs a check once for concurrent callers', async () => {
    const health = createHealthRegistry();
    let looks = 0;
    const check = async (): Promise<undefined> => {
      looks++;
      await sleep(1);
      return undefined;
    };
    health.registerReadinessCheck('redis', check, { critical: true, freshMs: 60_000 });
    await Promise.all([health.checkReadiness(), health.checkReadiness()]);
    await health.checkReadiness();
    expect(looks).toBe(1);
  });

  it('reports no secrets', async () => {
    const health = createHealthRegistry();
    health.registerReadinessCheck('redis', fails(new Error('redis://:hunter2@redis refused')), {
      critical: true,
    });
    expect(JSON.stringify(await health.checkReadiness())).not.toContain('hunter2');
  });
});

describe('liveness', () => {
  it('does not depend on readiness checks', async () => {
    const health = createHealthRegistry();
    health.registerReadinessCheck('redis', fails(new Error('away')), { critical: true });
    const takeBack = health.registerLivenessCheck('worker of chunks', fails(new Error('it has stopped')));
    expect(await health.checkLiveness()).toMatchObject({
      status: 'failed',
      checks: { 'worker of chunks': {} },
    });
    takeBack();
    health.registerLivenessCheck('worker of chunks', fine);
    expect(await health.checkLiveness()).toMatchObject({ status: 'ok' });
  });

  it('rejects two checks with the same name', () => {
    const health = createHealthRegistry();
    health.registerLivenessCheck('worker', fine);
    expect(() => health.registerLivenessCheck('worker', fine)).toThrow('two health checks called worker');
  });
});
