import { type ClusterView } from '../api/kloset-api.ts';
import { buildTargetStatus } from './target-status.ts';

it('does not call a target protected if the API reports it as healthy but names no snapshot', () => {
  const health = { status: 'healthy', summary: 'The last backup is 1s old.', problems: [], warnings: [] };
  const view = { name: 'prod', labels: {}, status: { health } } as unknown as ClusterView;
  const target = { metadata: { name: 'prod', uid: 'uid', generation: 1 }, spec: {} } as never;
  const { conditions } = buildTargetStatus(target, {
    cluster: 'prod',
    view,
    firstBackup: { snapshot: 'first', targetUid: 'uid' },
    probe: undefined,
    problem: undefined,
    missing: [],
  });
  expect(conditions).toContainEqual(
    expect.objectContaining({ type: 'Protected', status: 'Unknown', reason: 'EvidenceMissing' }),
  );
});
