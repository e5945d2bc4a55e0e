import { execFileSync } from 'node:child_process';
import { describePause, findClusterApiClusters } from './cluster-api.ts';

function encodeNode(name: string, cluster: string | undefined, isControlPlane = true): Uint8Array {
  const annotations = cluster && {
    'cluster.x-k8s.io/cluster-name': cluster,
    'cluster.x-k8s.io/cluster-namespace': 'fleet',
    'cluster.x-k8s.io/machine': `${cluster}-${name}`,
  };
  const labels = isControlPlane ? { 'node-role.kubernetes.io/control-plane': '' } : {};
  return Buffer.from(
    JSON.stringify({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels, annotations } }),
  );
}

describe("Cluster API's clusters", () => {
  it('come from the control-plane Nodes, whatever a worker claims', () => {
    const nodes = [encodeNode('cp2', 'prod'), encodeNode('w1', 'other', false), encodeNode('cp1', 'prod')];
    expect(findClusterApiClusters(nodes)).toMatchObject([
      {
        namespace: 'fleet',
        name: 'prod',
        machines: [
          { node: 'cp1', machine: 'prod-cp1' },
          { node: 'cp2', machine: 'prod-cp2' },
        ],
      },
    ]);
  });

  it('come from the workers if only those are managed, and are absent without annotations', () => {
    const unmanaged = [encodeNode('cp1', undefined), Buffer.from('k8s:enc:aescbc:v1:key1:x')];
    expect(findClusterApiClusters(unmanaged)).toEqual([]);
    expect(findClusterApiClusters([...unmanaged, encodeNode('w1', 'prod', false)])).toMatchObject([
      { name: 'prod', machines: [] },
    ]);
  });

  it.each(['prod', "--all'; echo $(id) `id`", 'a\nb\u001b[2J'])(
    'get commands in which %j stays one word',
    (name) => {
      const [cluster] = findClusterApiClusters([encodeNode('cp1', name)]);
      const listWords = (command: string): string[] =>
        execFileSync('bash', ['-c', `kubectl() { printf '%s\\0' "$@"; }; ${command}`], {
          encoding: 'utf8',
        }).split('\0');
      const words = [
        'patch',
        `clusters.cluster.x-k8s.io/${name}`,
        '--namespace=fleet',
        '--type=merge',
        '--patch',
      ];
      expect(listWords(cluster!.pauseCommand)).toEqual([...words, '{"spec":{"paused":true}}', '']);
      expect(listWords(cluster!.resumeCommand)).toEqual([...words, '{"spec":{"paused":false}}', '']);
      expect(describePause(cluster!).join('')).toMatch(/^[ -~]*$/);
    },
  );
});
