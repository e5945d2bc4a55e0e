import { type ApiAnswer } from '../host/host-probes.ts';
import { KubernetesChecks } from './kubernetes-checks.ts';

const LEASES = '/apis/coordination.k8s.io/v1/namespaces';

/** Mocks a cluster in which every lease is renewed between two requests, except the `stale` ones. */
function createChecks({
  stale = [] as string[],
  down = [] as string[],
  leftBehind = [] as string[],
  isLoading = false,
  balancerRevisions = [1000],
} = {}): KubernetesChecks {
  let time = 0;
  let connections = 0;
  const leases = (...names: string[]) => ({
    items: names.map((name) => ({
      metadata: { name },
      spec: { holderIdentity: 'a', renewTime: stale.includes(name) ? '0' : String(++time) },
    })),
  });
  const getFromApiServer = ({ server, path }: { server: string; path: string }): Promise<ApiAnswer> => {
    if (down.includes(server)) return Promise.resolve({ ok: false, text: 'connection refused' });
    if (isLoading && path.includes('/configmaps?')) return Promise.resolve({ ok: false, text: 'HTTP 429' });
    const revision =
      server === 'balancer' ? balancerRevisions[connections++ % balancerRevisions.length] : 1000;
    const bodies: Record<string, unknown> = {
      [`${LEASES}/kube-system/leases`]: leases('kube-controller-manager', 'kube-scheduler'),
      [`${LEASES}/kube-node-lease/leases`]: leases('cp1', 'cp2'),
      '/api/v1/namespaces?limit=1': { metadata: { resourceVersion: String(revision) } },
      '/api/v1/nodes': leases('cp1', 'cp2'),
    };
    const slice = {
      endpoints: [{ addresses: ['10.0.0.1'] }, { addresses: ['10.0.0.2'] }],
      ports: [{ port: 6443 }],
    };
    return Promise.resolve({ ok: true, text: JSON.stringify(bodies[path] ?? slice) });
  };
  return new KubernetesChecks(
    [{ name: 'cp1', local: 'local', endpoint: 'balancer', probes: { getFromApiServer } }],
    leftBehind,
  );
}

async function listProblems(checks: KubernetesChecks): Promise<string[]> {
  const results = await checks.run();
  return results
    .filter(({ status }) => status !== 'passed')
    .map(({ name, status, detail }) => `${name} ${status}: ${detail}`);
}

describe('the Kubernetes checks', () => {
  it('trust a lease only after they have seen it change', async () => {
    const checks = createChecks();
    expect(await listProblems(checks)).toEqual([
      expect.stringMatching(/^leaders failed/),
      expect.stringMatching(/^nodes failed/),
    ]);
    expect(await listProblems(checks)).toEqual([]);
  });

  it.each([
    [{ stale: ['kube-scheduler'] }, /^leaders failed: no kube-scheduler renews/],
    [{ stale: ['cp2'] }, /^nodes failed: .* lease of cp2$/],
    [{ stale: ['cp2'], leftBehind: ['cp2'] }, /^nodes warning: .*cp2 did not take part/],
    [{ down: ['https://10.0.0.2:6443'] }, /^service failed: .* lists 10.0.0.2, where no API server answers/],
    [{ down: ['balancer'] }, /^api-server failed: the control-plane endpoint balancer is not ready/],
    [{ balancerRevisions: [7] }, /^api-server failed: .* balancer leads to another cluster/],
    [{ balancerRevisions: [2000] }, /^api-server failed: .* balancer leads to another cluster/],
    [{ balancerRevisions: [1000, 1000, 7] }, /^api-server failed: .* balancer leads to another cluster/],
    [{ isLoading: true }, /^api-server failed: .* cp1 does not serve ConfigMaps yet/],
  ])('report exactly one problem for %j', async (fault, problem) => {
    const checks = createChecks(fault);
    await checks.run();
    expect(await listProblems(checks)).toEqual([expect.stringMatching(problem)]);
  });

  it('all fail while no API server answers', async () => {
    expect(await listProblems(createChecks({ down: ['local'] }))).toHaveLength(4);
  });
});
