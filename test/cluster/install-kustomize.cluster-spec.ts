import { expectTranscript } from '../e2e/support/transcript.ts';
import { useCluster } from './support/test-cluster.ts';
import { prepareForChart, readCommands, runInRepository } from './support/workstation.ts';

const PAGE = 'docs/reference/kustomize.md';
const [createStore, createSecrets] = readCommands(PAGE, 'Create the store and the Secrets');
const [copyExample] = readCommands(PAGE, 'Edit the example');
const [, createClaim, copyStore, keepVolume] = readCommands(PAGE, 'Copy the store to a volume');
const [start, backUp] = readCommands(PAGE, 'Start the services');

describe('the commands of the kustomize page', () => {
  const cluster = useCluster({ controlPlanes: 1 });
  const sh = (script: string): Promise<string> =>
    runInRepository(cluster().desk, `KEYS=~/etcd-kloset-keys\n${script}`);

  async function createVolume(name: string, storage: string): Promise<void> {
    const node = cluster().controlPlanes[0]!;
    await node.sh(`install -d /var/volumes/${name}`);
    const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: [node.name] };
    const spec = {
      capacity: { storage },
      accessModes: ['ReadWriteOnce'],
      persistentVolumeReclaimPolicy: 'Delete',
      local: { path: `/var/volumes/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
    };
    const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
    await cluster().kubectl('apply -f -', JSON.stringify(volume));
  }

  it('reach a verified backup on a volume, which the owner key reads after an uninstallation', async () => {
    const node = cluster().controlPlanes[0]!;
    await prepareForChart(cluster());
    await createVolume('store', '50Gi');
    await createVolume('redis', '5Gi');
    for (const file of ['ca.crt', 'healthcheck-client.crt', 'healthcheck-client.key']) {
      await cluster().desk.writeFile(
        `etcd-certificates/prod-${file.replace('healthcheck-', '')}`,
        await node.sh(`cat /etc/kubernetes/pki/etcd/${file}`),
      );
    }

    const [, apiKey, hash] = /(ek_admin_\S+)[^]*(sha256:\w+)/.exec(await sh(createStore!))!;
    await sh(createSecrets!.replace('sha256:…', hash!));
    await sh(`${copyExample!}
      sed -i 's|- ../overlays/large|- ../overlays/small|' k8s/mine/kustomization.yaml
      sed -i 's|etcd.example.internal|${node.address}|' k8s/mine/etcd-kloset.yaml`);
    for (const command of [createClaim!, copyStore!, keepVolume!, start!]) await sh(command);
    expectTranscript(PAGE, 'smoke-test', await sh(`KEY=${apiKey!}\n${backUp!}`));

    await sh('kubectl delete -k k8s/mine');
    expect(await cluster().kubectl('get pv store')).toMatch(/Retain +Released/);
    await node.sh('cp -r /var/volumes/store /share/volume');
    const store = '--store /share/volume/store --key-file "$KEYS/identity.txt"';
    expect(await sh(`etcd-kloset ls latest /registry/namespaces/ ${store}`)).toContain('etcd-kloset');
  });
});
