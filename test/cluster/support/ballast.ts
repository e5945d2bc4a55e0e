import { randomBytes } from 'node:crypto';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

const MEGABYTES = Number(process.env['ETCD_KLOSET_MEGABYTES'] ?? 400);
/** Each ConfigMap has 100 kB of hexadecimal text, which compresses to a half. */
const PER_LIST = 100;

/** Creates ConfigMaps until the database has {@link MEGABYTES}. */
export async function fillWithBallast(cluster: TestCluster): Promise<void> {
  const readSize = async (): Promise<number> =>
    Number(await cluster.controlPlanes[0]!.sh('stat -c %s /var/lib/etcd/member/snap/db'));
  await cluster.kubectl('create namespace ballast');
  while ((await readSize()) < MEGABYTES * 1e6) {
    const items = Array.from({ length: PER_LIST }, () => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { generateName: 'data-' },
      data: { text: randomBytes(50_000).toString('hex') },
    }));
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    await waitFor('the ballast', () => cluster.kubectl('-n ballast create --validate=false -f -', list));
  }
}
