import { requireSelectedCluster } from './selected-cluster.ts';

const NO_OPTIONS = { cluster: undefined, store: undefined, storeId: undefined };
const VARIABLES = {
  ETCD_KLOSET_CLUSTER: 'prod',
  ETCD_KLOSET_STORE:
    's3://backups/prod?region=eu-central-1&endpoint=https://s3.example.net&lock=compliance:30d',
  ETCD_KLOSET_STORE_ID: 'aa',
};

describe('an installation', () => {
  it.each([
    [{ cluster: 'trial' }, 'cp1 has the cluster prod, not trial'],
    [{ store: 's3://backups/trial' }, 'cp1 has the store s3://backups/prod, not s3://backups/trial'],
    [{ store: 's3://backups/prod?endpoint=https://other.example.net' }, 'cp1 has the store endpoint'],
    [{ cluster: 'prod', storeId: 'bb' }, 'cp1 has the store id aa, not bb'],
  ])('is refused with the options %j', (options, message) => {
    expect(() => requireSelectedCluster({ ...NO_OPTIONS, ...options }, 'cp1', VARIABLES)).toThrow(message);
  });

  it.each([
    [{}, VARIABLES],
    [{ cluster: 'prod', store: 's3://backups/prod/?region=eu-central-1', storeId: 'aa' }, VARIABLES],
    [{ store: 'file:///mnt/backups/' }, { ETCD_KLOSET_STORE: '/mnt/backups' }],
    [{ cluster: 'prod' }, {}],
  ])('is accepted with the options %j', (options, variables) => {
    expect(() => requireSelectedCluster({ ...NO_OPTIONS, ...options }, 'cp1', variables)).not.toThrow();
  });
});
