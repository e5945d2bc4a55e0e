import { setUpBackups } from './support/recovery.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

interface Status {
  readonly problems: readonly { code: string; cause: string; remedy: string }[];
  readonly clusters: readonly [{ followed: { revision: number } | null }];
}

const NODE_PORT = 30080;

/** One volume stays free, so a claim that does not return to its own volume gets an empty one. */
const VOLUMES = ['first', 'second']
  .map(
    (name) => `
apiVersion: v1
kind: PersistentVolume
metadata: { name: ${name} }
spec:
  storageClassName: local
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: { path: /var/volumes/${name}, type: DirectoryOrCreate }`,
  )
  .join('\n---');

const buildShop = (version: number): string => `
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: Service
metadata: { name: db, namespace: shop }
spec:
  type: NodePort
  selector: { app: db }
  ports: [{ port: 8080, nodePort: ${NODE_PORT} }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: shop }
spec:
  serviceName: db
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: db
          image: localhost/busybox:1
          command: [sh, -c, 'echo ${version} > /data/version; exec httpd -f -p 8080 -h /data']
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: local, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }`;

describe('revert on a kubeadm cluster', () => {
  const getCluster = useCluster({ controlPlanes: 1 });

  it('makes a deleted namespace with a StatefulSet and a retained volume serve its old data again', async () => {
    const cluster = getCluster();
    const cp1 = cluster.controlPlanes[0]!;
    const deploy = (manifest: string) => cluster.kubectl('apply --server-side -f -', manifest);
    const download = (file: string) =>
      cluster.desk.sh(`curl -fsS -m 5 http://${cp1.address}:${NODE_PORT}/${file}`);
    const waitForVersion = (version: number) =>
      waitFor(`version ${version} of the shop`, async () => (await download('version')) === String(version));
    const readBindings = () =>
      cluster.kubectl(
        "-n shop get pvc/data-db-0 service/db -o 'jsonpath={.items[*].spec.volumeName} {.items[*].spec.clusterIP}'",
      );
    await waitFor('the volumes', () => deploy(VOLUMES));
    await deploy(buildShop(1));
    const backups = await setUpBackups(cluster);
    await backups.backUp(cp1);
    await cp1.sh(
      'echo ETCD_KLOSET_INTERVAL=1s >> /etc/etcd-kloset/backup.env; systemctl start etcd-follow.service',
    );
    await waitForVersion(1);
    await cluster.kubectl("-n shop exec db-0 -- sh -c 'echo 3 apples > /data/orders'");
    const bindings = await readBindings();

    await cluster.kubectl('delete namespace shop --wait=false');
    await waitFor(
      'the end of the namespace',
      async () => (await cluster.kubectl('get namespace shop --ignore-not-found')) === '',
    );
    await expect(download('orders')).rejects.toThrow('curl');
    const readStatus = async () => JSON.parse((await backups.run('status --json')).stdout) as Status;
    const readAlerts = async () =>
      (await readStatus()).problems.filter(({ code }) => code === 'etcd.mass-deletion');
    const revision = Number(
      await cluster.kubectl("create namespace later -o 'jsonpath={.metadata.resourceVersion}'"),
    );
    await waitFor(
      'the change log',
      async () => ((await readStatus()).clusters[0].followed?.revision ?? 0) >= revision,
    );
    const alerts = await readAlerts();
    expect(alerts).toMatchObject([
      { cause: expect.stringContaining('namespace shop was deleted') as string },
    ]);

    const [command] = /etcd-kloset revert .*/.exec(alerts[0]!.remedy)!;
    const { code, stdout, stderr } = await backups.script(`${command} --yes`);
    process.stderr.write(`$ ${command} --yes\n${stderr}${stdout}\n`);
    expect(code).toBe(0);
    await waitForVersion(1);
    expect(await download('orders')).toBe('3 apples');
    expect(await readBindings()).toBe(bindings);
    expect(await readAlerts()).toEqual([]);

    await deploy(buildShop(2));
    await waitForVersion(2);
    expect(await download('orders')).toBe('3 apples');
  });
});
