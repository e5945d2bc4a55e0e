import { type RegisteredCluster } from '@etcd-kloset/platform';
import { type ClusterSnapshots } from '../store-index/store-state.ts';
import { computeRpoDeadlines } from './rpo.ts';

const HOUR_MS = 3_600_000;

describe('the time at which an RPO is at risk', () => {
  const since = Date.parse('2026-11-26T02:00:00Z');
  const riskAfter = (hours: number, cron?: string, ...former: readonly number[]): number => {
    const schedule =
      cron === undefined ? undefined : { cron, timeZone: 'UTC', jitterSeconds: 0, paused: false };
    const views = [...former, 0].map((ago) => ({
      proof: 'proven',
      time: new Date(since - ago * HOUR_MS).toISOString(),
    }));
    const held = { newest: new Map(views.entries()) } as unknown as ClusterSnapshots;
    const cluster = { name: 'a', store: 'main', schedule } as RegisteredCluster;
    return (computeRpoDeadlines(cluster, hours * 3600, since, held).atRiskFrom - since) / HOUR_MS;
  };

  it('follows from its schedule, and else from its last backups', () => {
    expect(riskAfter(26, '0 2 * * *')).toBe(25);
    expect(riskAfter(26, undefined, 24)).toBe(25);
    expect(riskAfter(2, '0 * * * *')).toBe(1.5);
  });

  it('is at three quarters of the RPO if the interval is unknown or longer than the RPO', () => {
    expect(riskAfter(24)).toBe(18);
    expect(riskAfter(4, '0 2 * * *')).toBe(3);
  });
});
