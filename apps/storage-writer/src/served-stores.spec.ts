import { buildConfigurationFromObject, type ConfigurationInput } from '@etcd-kloset/platform';
import { listServedStores, listServedReplicationTargets } from './served-stores.ts';

const stores: ConfigurationInput['stores'] = {
  disk: { url: '/backups/one' },
  'other-disk': { url: '/backups/two' },
};
const served = (storage: NonNullable<ConfigurationInput['workers']>['storage']): string[] =>
  listServedStores(buildConfigurationFromObject({ stores, workers: { storage } })).map(({ name }) => name);

describe('a storage writer', () => {
  it('serves all stores by default', () => {
    expect(served({})).toEqual(['disk', 'other-disk']);
  });

  it('serves only the configured kinds and names', () => {
    expect(served({ kinds: ['local'] })).toEqual(['disk', 'other-disk']);
    expect(served({ kinds: ['s3'] })).toEqual([]);
    expect(served({ stores: ['other-disk'] })).toEqual(['other-disk']);
    expect(served({ kinds: ['sftp'], stores: ['disk'] })).toEqual([]);
  });
});

describe('snapshot copies', () => {
  it('are made by the writer that serves the target store', () => {
    const targets = (storage: NonNullable<ConfigurationInput['workers']>['storage']): string[] =>
      listServedReplicationTargets(
        buildConfigurationFromObject({
          stores: {
            disk: { url: '/backups/one', replicateTo: ['offsite', 'other-disk'] },
            'other-disk': { url: '/backups/two', replicateTo: ['offsite'] },
            offsite: { url: 's3://bucket/x' },
          },
          workers: { storage },
        }),
      ).map(({ name }) => name);
    expect(targets({})).toEqual(['other-disk', 'offsite']);
    expect(targets({ kinds: ['s3'] })).toEqual(['offsite']);
    expect(targets({ stores: ['disk'] })).toEqual([]);
  });
});
