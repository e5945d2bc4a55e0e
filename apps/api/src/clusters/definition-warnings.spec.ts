import { type RegisteredCluster } from '@etcd-kloset/platform';
import { findDefinitionWarnings } from './definition-warnings.ts';

describe('the definition of a cluster that backs itself up', () => {
  const cluster = { name: 'edge', store: 'main', endpoints: [] } as unknown as RegisteredCluster;

  it('causes a warning if it has an RPO, which does not become part of the stored policy', async () => {
    expect(await findDefinitionWarnings(cluster, '/secrets')).toEqual([]);
    expect(await findDefinitionWarnings({ ...cluster, objectiveSeconds: 60 }, '/secrets')).toEqual([
      expect.stringContaining('policy set'),
    ]);
  });
});
