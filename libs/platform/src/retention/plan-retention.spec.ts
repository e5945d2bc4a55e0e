import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { selectRetentionRules } from './plan-retention.ts';

describe('the retention rules of a cluster', () => {
  const config = buildConfigurationFromObject({
    stores: {
      main: {
        url: '/srv/main',
        replicateTo: ['offsite'],
        retention: { keepDaily: 7, timeZone: 'Europe/Berlin' },
        retentionFor: [
          { labels: { environment: 'prod', tier: '1' }, keepHourly: 48 },
          { labels: { environment: 'prod' }, keepDaily: 30 },
        ],
      },
      offsite: { url: '/srv/offsite' },
    },
    clusters: { own: { store: 'main', endpoints: ['http://127.0.0.1:1'], retention: { keepLast: -1 } } },
  });
  const labelled = (labels: Record<string, string>) => ({ store: 'main', labels, retention: undefined });

  it('are its own, else those for its labels, else those of the store', () => {
    expect(selectRetentionRules(config, 'main', config.clusters['own'])).toMatchObject({ last: -1 });
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'prod', tier: '1' }))?.hourly).toBe(
      48,
    );
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'prod' }))?.daily).toBe(30);
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'test' }))?.daily).toBe(7);
  });

  it('are the most generous of the store if it has no definition', () => {
    expect(selectRetentionRules(config, 'main', undefined)).toMatchObject({
      daily: 30,
      hourly: 48,
      timeZone: 'Europe/Berlin',
    });
    const [long, short] = ['1y', '6m'].map((keepWithin) => ({ keepWithin }));
    const stores = { main: { url: '/srv/main', retention: short, retentionFor: [{ labels: {}, ...long }] } };
    expect(selectRetentionRules(buildConfigurationFromObject({ stores }), 'main', undefined)?.within).toBe(
      '1y',
    );
  });

  it('are those of the target in a replication target', () => {
    expect(selectRetentionRules(config, 'offsite', config.clusters['own'])).toBeUndefined();
  });
});
