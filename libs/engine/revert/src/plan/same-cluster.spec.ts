import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type History } from '../incident/history.ts';
import { KubeStatusError } from '../revert-error.ts';
import { build, createApi } from '../spec-support/plan-in-cluster.ts';
import { type StoredWrite, viewWrites } from '../spec-support/view-writes.ts';
import { findClusterPrefixes } from './same-cluster.ts';

const system = (uid: string): JsonObject => build('Namespace', 'kube-system', { uid });
const account = (namespace: string, uid: string): JsonObject =>
  build('ServiceAccount', 'default', { namespace, uid });
const STORED: StoredWrite[] = [
  [1, '/one/namespaces/kube-system', system('one')],
  [2, '/kubernetes.io/namespaces/kube-system', system('two')],
  [3, '/one/serviceaccounts/shop/default', account('shop', 'shop')],
  [4, '/one/serviceaccounts/default/default', account('default', 'own')],
];

function find(live: JsonObject[], { status = 0, revision = 9 } = {}): Promise<string[]> {
  const last = viewWrites(STORED, revision, ['/empty/', '/one/', '/kubernetes.io/']);
  const api = createApi(live, (url) =>
    status > 0 && url.endsWith('kube-system') ? new KubeStatusError(status, 'refused') : undefined,
  );
  return findClusterPrefixes({ last } as History, api, ['shop']);
}

const refusal = (message: string, advice: string) => ({
  code: 'revert.other-cluster',
  message: expect.stringContaining(message) as string,
  advice: expect.stringContaining(advice) as string,
});

describe('the cluster of a kubeconfig', () => {
  it('is recognized by the UID of kube-system, among the clusters that share an etcd', async () => {
    expect(await find([system('one')])).toEqual(['/one/']);
    expect(await find([system('two')])).toEqual(['/kubernetes.io/', '/openshift.io/']);
  });

  it('is recognized by a default ServiceAccount if kube-system may not be read', async () => {
    expect(await find([account('shop', 'shop')], { status: 403 })).toEqual(['/one/']);
    expect(await find([account('shop', 'recreated'), account('default', 'own')], { status: 403 })).toEqual([
      '/one/',
    ]);
  });

  it('is refused if kube-system has another UID, even if a ServiceAccount matches', async () => {
    await expect(find([system('other'), account('shop', 'shop')])).rejects.toMatchObject(
      refusal('the context test (https://api.example.test) is not the cluster', '--context'),
    );
  });

  it('is refused if nothing confirms it', async () => {
    await expect(find([account('shop', 'recreated')], { status: 403 })).rejects.toMatchObject(
      refusal('cannot be confirmed to be', 'You need permission'),
    );
    await expect(find([system('one'), account('shop', 'shop')], { revision: 0 })).rejects.toMatchObject(
      refusal('no Namespace kube-system at revision 0', 'Check the revisions'),
    );
  });

  it('is not judged during an outage', async () => {
    await expect(find([account('shop', 'shop')], { status: 500 })).rejects.toMatchObject({ status: 500 });
  });
});
