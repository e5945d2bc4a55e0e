import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  decodeObject,
  type JsonObject,
  listEtcdKeysForKubectlName,
  findRecreatingComponent,
  toManifest,
  type ObjectKey,
  parseObjectKey,
  toYaml,
  createDecryptor,
} from '@etcd-kloset/kubernetes';
import {
  describeWith,
  EtcdCluster,
  KubeApiserver,
  type KubeClient,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  run,
} from '@etcd-kloset/testing';
import { runCommand } from '../e2e/support/command.ts';
import { CONFIG_MAPS, DEPLOYMENTS, SECRETS, WIDGET_DEFINITION } from './support/kube-objects.ts';

const PREFIXES = ['/registry/'];
const NAMESPACE = 'shop';
/** Strings that some YAML parsers misread unless they are quoted. */
const ODD = Object.fromEntries(
  [
    'yes',
    '0123',
    '1e3',
    '12:30',
    '2001-01-01',
    '~',
    '<<',
    ' a',
    'a: b',
    'a\n\n b\n',
    '\u001b[31m',
    '\u2028',
  ].map((text, at) => [`text-${at}`, text]),
);

interface Stored {
  readonly place: ObjectKey;
  readonly object: JsonObject;
  readonly modRevision: string;
}

interface Resource {
  readonly name: string;
  readonly singularName: string;
  readonly shortNames?: readonly string[];
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
}

await describeWith(
  Promise.all([
    requireKubeApiserver(),
    requireKubeControllerManager(),
    provideTool('kubectl').then(({ programs }) => programs['kubectl']!),
    requireEtcd(),
  ]),
  'the data that a kube-apiserver and its controllers keep in etcd',
  ([apiserver, controllers, kubectl]: [string, string, string, unknown]) => {
    let cluster: EtcdCluster;
    let kube: KubeApiserver;
    let configuration: string;

    beforeAll(async () => {
      cluster = await EtcdCluster.start();
      configuration = JSON.stringify(encryption());
      const file = path.join(cluster.folder, 'encryption.json');
      await writeFile(file, configuration);
      kube = await KubeApiserver.start(apiserver, {
        etcd: cluster.endpoints,
        controllers,
        flags: ['--encryption-provider-config', file],
      });
      await kube.client.create(...WIDGET_DEFINITION);
      await until(() => isThere(kube.client, '/apis/example.com/v1/widgets'));
      await apply(things());
      await kube.client.create(CONFIG_MAPS, { metadata: { name: 'odd' }, data: ODD });
      // Give a Secret an owner that will be deleted and recreated with a different uid.
      const { metadata } = await kube.client.get(`${DEPLOYMENTS}/a`);
      const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a', uid: metadata.uid };
      await kube.client.mergePatch(`${SECRETS}/a`, { metadata: { ownerReferences: [owner] } });
      // Wait until the controllers have started to create pods.
      await until(
        async () => (await kube.client.list(`/api/v1/namespaces/${NAMESPACE}/pods`)).items.length > 3,
      );
    });

    afterAll(async () => {
      await kube.stop();
      await cluster.stop();
    });

    /** Runs a CLI command on the test's store and returns its stdout. */
    async function kloset(command: string, ...words: readonly string[]): Promise<string> {
      const store = path.join(cluster.folder, 'store');
      const identity = path.join(cluster.folder, 'identity');
      const owner = { ETCD_KLOSET_STORE: store, ETCD_KLOSET_KEY_FILE: identity };
      if (command === 'backup') await runCommand(['init', store, '--generate-identity', identity]);
      const isLooking = command !== 'backup';
      const config = isLooking ? ['--encryption-config', path.join(cluster.folder, 'encryption.json')] : [];
      const { code, stdout, stderr } = await runCommand([command, ...words, ...config], owner);
      expect([code, stderr]).toEqual([0, stderr]);
      return stdout;
    }

    /** Returns all objects in etcd, decrypted and decoded. */
    async function stored(): Promise<readonly Stored[]> {
      const opener = createDecryptor([configuration]);
      const client = await cluster.createClient();
      const { kvs } = await client.range(PREFIXES[0]!, { rangeEnd: '/registry0' });
      return kvs.map(({ key, value, modRevision }) => {
        const found = decodeObject(opener.decrypt(key, value));
        expect([String(key), found?.unknownFields]).toEqual([String(key), []]);
        return {
          place: parseObjectKey(String(key), PREFIXES)!,
          object: found!.object,
          modRevision: String(modRevision),
        };
      });
    }

    async function apply(objects: readonly JsonObject[]): Promise<void> {
      const input = objects.map(toYaml).join('---\n');
      await run(kubectl, ['--kubeconfig', kube.kubeconfig, 'apply', '-f', '-'], { input });
    }

    it('decodes to the same objects that the Kubernetes API returns', async () => {
      let compared = 0;
      for (const { place, object, modRevision } of await stored()) {
        const shown = await kube.client.get(objectPath(place, object)).catch(() => undefined);
        // Skip objects that have changed since, and internal objects that the API does not serve.
        if (shown?.metadata.resourceVersion !== modRevision) continue;
        const { resourceVersion: _, ...metadata } = shown.metadata;
        // The API server defaults a claim's missing phase to Pending when it reads the claim.
        const status = object['kind'] === 'PersistentVolumeClaim' ? object['status'] : shown['status'];
        expect(object).toEqual({ ...shown, metadata, status });
        compared++;
      }
      expect(compared).toBeGreaterThan(200);
    });

    it('is found under every resource name and short name that kubectl accepts', async () => {
      const { stdout } = await run(kubectl, ['--kubeconfig', kube.kubeconfig, 'get', '--raw', '/apis']);
      const groups = (JSON.parse(stdout) as { groups: { preferredVersion: { groupVersion: string } }[] })
        .groups;
      const versions = ['/api/v1', ...groups.map((each) => `/apis/${each.preferredVersion.groupVersion}`)];
      const keys = new Set((await stored()).map(({ place }) => place.resource));
      for (const version of versions) {
        const { resources } = await kube.client.get<{ resources: readonly Resource[] }>(version);
        for (const { name, singularName, shortNames = [], namespaced, verbs } of resources) {
          if (!verbs.includes('list') || name === 'componentstatuses' || name === 'widgets') continue;
          const [expected] = listEtcdKeysForKubectlName(`${name}/x`, { namespace: 'ns', prefixes: PREFIXES });
          expect([name, expected?.endsWith(namespaced ? '/ns/x' : '/x'), expected?.includes('/ns/')]).toEqual(
            [name, true, namespaced],
          );
          for (const word of [singularName, ...shortNames])
            expect([
              word,
              listEtcdKeysForKubectlName(`${word}/x`, { namespace: 'ns', prefixes: PREFIXES }),
            ]).toEqual([word, [expected]]);
          keys.delete(name);
        }
      }
      expect([...keys]).toEqual(expect.arrayContaining(['widgets']));
      expect(
        [...keys].filter((each) => !['widgets', 'ranges', 'masterleases', 'peerserverleases'].includes(each)),
      ).toEqual([]);
    });

    it('exports manifests that restore a deleted namespace and survive garbage collection', async () => {
      await kloset('backup', '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!);
      const lost = (await stored()).filter(
        ({ place }) =>
          place.namespace === NAMESPACE || (place.resource === 'namespaces' && place.name === NAMESPACE),
      );
      const wanted = lost.filter(({ object }) => findRecreatingComponent(object) === undefined);
      expect(new Set(wanted.map(({ place }) => place.resource)).size).toBeGreaterThanOrEqual(10);
      expect(wanted.length).toBeGreaterThanOrEqual(40);

      const folder = path.join(cluster.folder, 'exported');
      const { files } = JSON.parse(
        await kloset('export', 'latest', '--namespace', NAMESPACE, '--output', folder, '--json'),
      ) as { files: number };
      expect(files).toBe(wanted.length);

      const namespace = `/api/v1/namespaces/${NAMESPACE}`;
      await kube.client.delete(namespace);
      await until(async () => !(await isThere(kube.client, namespace)));
      await run(kubectl, ['--kubeconfig', kube.kubeconfig, 'apply', '-R', '-f', folder]);
      await untilGarbageIsCollected();

      for (const { place, object } of wanted) {
        const now = (await kube.client.get(objectPath(place, object))) as unknown as JsonObject;
        expect(toManifest(now).manifest).toEqual(toManifest(object).manifest);
      }
    });

    it('gives a manifest that restores a single Deployment, which survives garbage collection', async () => {
      const input = await kloset('get', 'latest', 'deployment/b', '--namespace', NAMESPACE, '--manifest');
      const before = await kube.client.get(`${DEPLOYMENTS}/b`);
      await kube.client.delete(`${DEPLOYMENTS}/b`);
      await until(async () => !(await isThere(kube.client, `${DEPLOYMENTS}/b`)));
      await run(kubectl, ['--kubeconfig', kube.kubeconfig, 'apply', '-f', '-'], { input });
      await untilGarbageIsCollected();
      const { metadata, spec } = await kube.client.get(`${DEPLOYMENTS}/b`);
      expect([metadata.uid === before.metadata.uid, spec]).toEqual([false, before['spec']]);
    });

    it('gives manifests that convert removed API versions and keep the IP address of a Service', async () => {
      const client = await cluster.createClient();
      const metadata = { name: 'old', namespace: NAMESPACE };
      await client.put(
        `/registry/roles/${NAMESPACE}/old`,
        JSON.stringify({
          apiVersion: 'rbac.authorization.k8s.io/v1beta1',
          kind: 'Role',
          metadata,
          rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }],
        }),
      );
      const paths = {
        'role/old': `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}/roles/old`,
        'svc/b': `/api/v1/namespaces/${NAMESPACE}/services/b`,
      };
      await kloset('backup', '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!);
      for (const [words, place] of Object.entries(paths)) {
        const before = await kube.client.get(place);
        await kube.client.delete(place);
        await until(async () => !(await isThere(kube.client, place)));
        const input = await kloset('get', 'latest', words, '--namespace', NAMESPACE, '--manifest');
        await run(kubectl, ['--kubeconfig', kube.kubeconfig, 'apply', '-f', '-'], { input });
        const { spec, rules } = await kube.client.get(place);
        expect({ spec, rules }).toEqual({ spec: before['spec'], rules: before['rules'] });
      }
    });

    it('gives a manifest and a command that bind a restored claim to its old volume', async () => {
      const place = {
        prefix: PREFIXES[0]!,
        resource: 'persistentvolumeclaims',
        namespace: NAMESPACE,
        name: 'disk',
      };
      const claim = {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: 'disk', namespace: NAMESPACE },
      };
      const size = { storage: '1Gi' };
      const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
      const isBound = async (): Promise<boolean> => {
        const { status } = await kube.client.get(objectPath(place, claim));
        return (status as { phase?: string }).phase === 'Bound';
      };
      await apply([
        {
          apiVersion: 'v1',
          kind: 'PersistentVolume',
          metadata: { name: 'disk' },
          spec: {
            ...common,
            capacity: size,
            hostPath: { path: '/nowhere' },
            persistentVolumeReclaimPolicy: 'Retain',
          },
        },
        { ...claim, spec: { ...common, resources: { requests: size } } },
      ]);
      await until(isBound);
      const before = (await stored()).find(
        (each) => each.place.resource === place.resource && each.place.name === 'disk',
      );
      const { manifest, remarks } = toManifest(before!.object);

      await kube.client.delete(objectPath(place, claim));
      await until(async () => !(await isThere(kube.client, objectPath(place, claim))));
      await apply([manifest]);
      const [, command] = /: kubectl (.*)$/.exec(remarks[0]!)!;
      const words = command!.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ''));
      await run(kubectl, ['--kubeconfig', kube.kubeconfig, ...words]);
      await until(isBound);
    });

    /**
     * Waits until the garbage collector deletes a new orphan, by which time it has also processed the earlier
     * objects.
     */
    async function untilGarbageIsCollected(): Promise<void> {
      const owner = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        name: 'gone',
        uid: 'e9bc497a-8b94-4036-8babc2c000000000',
      };
      await kube.client.create(CONFIG_MAPS, { metadata: { name: 'orphan', ownerReferences: [owner] } });
      await until(async () => !(await isThere(kube.client, `${CONFIG_MAPS}/orphan`)));
    }
  },
);

async function until(isSo: () => Promise<boolean>): Promise<void> {
  while (!(await isSo())) await sleep(100);
}

function isThere(client: KubeClient, path: string): Promise<boolean> {
  return client.get(path).then(
    () => true,
    () => false,
  );
}

/** Returns the object's path in the Kubernetes API. */
function objectPath({ resource, namespace, name }: ObjectKey, { apiVersion }: JsonObject): string {
  const version = apiVersion as string;
  const within = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `${version.includes('/') ? '/apis' : '/api'}/${version}${within}/${resource}/${name}`;
}

function encryption(): object {
  const provider = (name: string): object => ({
    [name]: { keys: [{ name: 'key1', secret: Buffer.alloc(32, name).toString('base64') }] },
  });
  return {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [
      { resources: ['secrets'], providers: [provider('aescbc')] },
      { resources: ['configmaps'], providers: [provider('aesgcm')] },
      { resources: ['serviceaccounts'], providers: [provider('secretbox')] },
    ],
  };
}

/** A namespace, and three objects of each of many kinds. */
function things(): readonly JsonObject[] {
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    ...['a', 'b', 'c'].flatMap(listKinds),
  ];
}

function listKinds(name: string): readonly JsonObject[] {
  const labels = { app: name };
  const metadata = { name, namespace: NAMESPACE, labels };
  const selector = { matchLabels: labels };
  const containers = [{ name, image: 'registry.example/web:1' }];
  const template = { metadata: { labels }, spec: { containers } };
  const job = { template: { spec: { containers, restartPolicy: 'Never' } } };
  const ports = [{ port: 80 }];
  const storage = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const account = { 'kubernetes.io/service-account.name': name };
  const of = (apiVersion: string, kind: string, rest: JsonObject = {}): JsonObject => ({
    apiVersion,
    kind,
    metadata,
    ...rest,
  });
  return [
    of('v1', 'ServiceAccount'),
    of('v1', 'ConfigMap', { data: { greeting: 'hello' } }),
    of('v1', 'Secret', { stringData: { password: '0123' } }),
    {
      ...of('v1', 'Secret', { type: 'kubernetes.io/service-account-token' }),
      metadata: { ...metadata, name: `${name}-key`, annotations: account },
    },
    of('v1', 'Service', { spec: { selector: labels, ports, type: name === 'a' ? 'NodePort' : 'ClusterIP' } }),
    of('v1', 'PersistentVolumeClaim', { spec: storage }),
    of('v1', 'Pod', { spec: { containers, serviceAccountName: name } }),
    of('apps/v1', 'Deployment', { spec: { replicas: 2, selector, template } }),
    of('apps/v1', 'StatefulSet', { spec: { serviceName: name, selector, template } }),
    of('batch/v1', 'CronJob', { spec: { schedule: '17 4 1 1 *', jobTemplate: { spec: job } } }),
    of('batch/v1', 'Job', { spec: job }),
    of('networking.k8s.io/v1', 'NetworkPolicy', { spec: { podSelector: selector } }),
    of('policy/v1', 'PodDisruptionBudget', { spec: { minAvailable: '50%', selector } }),
    of('rbac.authorization.k8s.io/v1', 'Role', {
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }],
    }),
    of('example.com/v1', 'Widget', { spec: { size: 7 } }),
  ];
}
