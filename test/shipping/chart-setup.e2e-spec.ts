import { describeWith, helmTemplate, provideTool } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { parseObjects } from './support/chart.ts';
import { type KubeObject, mayReach } from './support/kube-object.ts';
import { validateObjects } from './support/kube-schemas.ts';
import { readPrintedValues } from './support/manual-values.ts';
import { listPods, type Pod } from './support/pods.ts';

/** The values of the manual's first installation. */
const VALUES = {
  ...readPrintedValues(),
  setup: { recipient: 'age1first\nage1second\n' },
};

async function render(changes: object = {}): Promise<KubeObject[]> {
  return parseObjects(await helmTemplate({ ...VALUES, ...changes }));
}

function findPod(objects: readonly KubeObject[], component: string): Pod {
  return listPods(objects).find(({ labels }) => labels['app.kubernetes.io/component'] === component)!;
}

function listSecrets({ spec }: Pod): string[] {
  return spec.volumes!.flatMap(({ secret }) => secret?.secretName ?? []);
}

await describeWith(
  provideTool('helm').then(() => render()),
  'the chart with its setup job',
  (objects) => {
    it('renders valid objects, and needs no volume for a store on S3', async () => {
      expect(await validateObjects(objects)).toEqual([]);
      expect(objects.filter(({ kind }) => /PersistentVolumeClaim|StatefulSet/.test(kind))).toEqual([]);
    });

    it('mounts the files that the webhooks name', () => {
      const { data } = objects.find(
        ({ kind, metadata }) => kind === 'Secret' && metadata.name === 'etcd-kloset-webhooks',
      )!;
      expect(listSecrets(findPod(objects, 'api'))).toContain('etcd-kloset-webhooks');
      expect(
        Object.keys(data!)
          .map((name) => `/etc/etcd-kloset/webhooks/${name}`)
          .sort(),
      ).toEqual(VALUES.config.webhooks.map(({ urlFile }) => urlFile).sort());
    });

    it('requests at most 512 MiB for all services, Redis and the setup job together', () => {
      const pods = listPods(objects).filter(({ kind }) => kind !== 'Pod');
      expect(pods.map(({ labels }) => labels['app.kubernetes.io/component']).sort()).toEqual([
        'api',
        'redis',
        'setup',
      ]);
      const requests = pods.flatMap(({ spec }) =>
        spec.containers.map(({ resources }) => String(resources!.requests!['memory'])),
      );
      expect(requests.reduce((sum, each) => sum + Number(each.replace(/Mi$/, '')), 0)).toBeLessThanOrEqual(
        512,
      );
    });

    it('counts as available only with a ready pod, so that `helm install --wait` notices a failed setup', () => {
      const api = objects.find(
        ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'unnamed-api',
      )!;
      expect(api.spec).toMatchObject({ replicas: 1, strategy: { rollingUpdate: { maxUnavailable: 0 } } });
    });

    it('renders the same objects every time and has no install hooks, as Argo CD and Flux need', async () => {
      expect(await render()).toEqual(objects);
      expect(objects.flatMap(({ metadata }) => metadata.annotations?.['helm.sh/hook'] ?? [])).toEqual([
        'test',
      ]);
    });

    it('delays `helm test` until the pod of the previous release has left its preStop hook', () => {
      const [, preStop] = findPod(objects, 'api').spec.containers[0]!.lifecycle!.preStop!.exec!.command!;
      const args = findPod(objects, 'smoke-test').spec.containers[0]!.args!;
      expect(Number(/--delay=(\d+)/.exec(args.join(' '))![1])).toBeGreaterThan(Number(preStop));
    });

    it.each([true, false])(
      'mounts no folder of a node, and runs nothing as root (allInOne: %s)',
      async (enabled) => {
        for (const { spec } of listPods(await render({ allInOne: { enabled } }))) {
          expect(spec.volumes?.filter(({ hostPath }) => hostPath) ?? []).toEqual([]);
          expect(spec.securityContext).toMatchObject({ runAsNonRoot: true });
          for (const { securityContext } of spec.containers)
            expect(securityContext).not.toHaveProperty('runAsUser');
        }
      },
    );

    it("gives a join key the chart's pull secrets, unless it has its own", async () => {
      const [fleet] = VALUES.config.api.joinKeys;
      const joinKeys = [fleet, { ...fleet, name: 'public', imagePullSecrets: [] }];
      const all = await render({
        global: { imagePullSecrets: ['a', { name: 'b' }] },
        image: { name: 'registry.example.net/etcd-kloset', pullSecrets: [{ name: 'b' }, { name: 'c' }] },
        config: { ...VALUES.config, api: { ...VALUES.config.api, joinKeys } },
      });
      const [file] = all.flatMap(({ data }) => data?.['etcd-kloset.yaml'] ?? []);
      expect(parse(file!)).toMatchObject({
        api: { joinKeys: [{ imagePullSecrets: ['a', 'b', 'c'] }, { imagePullSecrets: [] }] },
      });
    });

    it('renames the job when its immutable pod template changes', async () => {
      const name = (all: readonly KubeObject[]): string => findPod(all, 'setup').name;
      expect(name(await render({ podLabels: { team: 'a' } }))).not.toBe(name(objects));
      expect(name(await render({ allInOne: { enabled: false } }))).toBe(name(objects));
    });

    it('passes every recipient to the job, and lets it reach Kubernetes and the store', () => {
      const { spec, labels } = findPod(objects, 'setup');
      expect(spec.containers[0]!.args).toEqual(
        expect.arrayContaining(['--recipient=age1first', '--recipient=age1second']),
      );
      expect([6443, 443, 2379].map((port) => mayReach(objects, labels, '10.0.0.1', port))).toEqual([
        true,
        true,
        false,
      ]);
    });

    it('does not let the job change or list Secrets', () => {
      const { rules } = objects.find(({ kind }) => kind === 'Role') as unknown as {
        rules: { verbs: string[]; resourceNames?: string[] }[];
      };
      expect(rules.flatMap(({ verbs, resourceNames }) => (resourceNames ? [] : verbs))).toEqual(['create']);
      expect(new Set(rules.flatMap(({ verbs }) => verbs))).toEqual(new Set(['create', 'get', 'delete']));
      expect(rules.find(({ verbs }) => verbs.includes('delete'))!.resourceNames).toEqual([
        'unnamed-setup-journal',
      ]);
    });

    it('mounts the owner key only on request', async () => {
      expect(listSecrets(findPod(objects, 'api'))).not.toContain('etcd-kloset-owner-key');
      for (const changes of [{ ownerKey: { mountInApi: true } }, { drillWorker: { enabled: true } }]) {
        const changed = await render(changes);
        expect(listSecrets(findPod(changed, 'api'))).toContain('etcd-kloset-owner-key');
        expect(JSON.stringify(changed)).toContain('identityFile: /etc/etcd-kloset/owner/identity.txt');
      }
    });

    it('keeps maintenance and continuous backup running with separate workers', async () => {
      const separate = await render({ allInOne: { enabled: false } });
      expect(await validateObjects(separate)).toEqual([]);
      for (const service of ['store-keeper', 'follower', 'chunk-worker'])
        expect(findPod(separate, service).spec.containers[0]!.args).toEqual([service]);
    });

    it.each([
      {
        changes: { setup: { recipient: '# public key: age1abc\nAGE-SECRET-KEY-PQ-1ABC' } },
        message: /contains a private key/,
      },
      { changes: { setup: { recipient: '~/etcd-owner.key.pub' } }, message: /not its name/ },
      { changes: { setup: { recipient: 'age1abc', store: 'other' } }, message: /no such store/ },
      { changes: { image: {} }, message: /Set image.name/ },
      { changes: { autoscaling: { enabled: true } }, message: /needs separate workers/ },
    ])('rejects $changes', async ({ changes, message }) => {
      await expect(render(changes)).rejects.toThrow(message);
    });

    describe('and a join key whose store is on a volume of the cluster', () => {
      const renderOnVolume = (persistence: object, stores: object = {}): Promise<KubeObject[]> =>
        render({ persistence, config: { api: VALUES.config.api, stores } });
      const offsite = { url: 's3://backups/offsite' };
      const second = { url: '/var/lib/etcd-kloset/second' };

      it.each([
        [{}, {}],
        [{ storageClass: 'fast' }, { offsite }],
        [{}, { main: { replicateTo: ['second'] }, second }],
      ])('is refused with %j and the stores %j', async (persistence, stores) => {
        await expect(renderOnVolume(persistence, stores)).rejects.toThrow('would be lost with it');
      });

      it.each([
        [{ volumeName: 'nfs' }, {}],
        [{ existingClaim: 'nfs' }, {}],
        [{}, { main: { replicateTo: ['offsite'] }, offsite }],
        [{}, { main: offsite, second }],
      ])('is accepted with %j and the stores %j', async (persistence, stores) => {
        expect(findPod(await renderOnVolume(persistence, stores), 'api').name).toBe('unnamed-api');
      });
    });

    it('opens the ports that the configuration names', async () => {
      const stores = {
        main: { url: 's3://a/b?endpoint=http://minio.minio.svc:9000&region=x' },
        encoded: { url: 's3://a/b?region=x&endpoint=https%3A%2F%2Fs3.example.net%3A7070' },
        plain: { url: 's3://a/b?endpoint=http://s3.example.net' },
        vault: { url: 'sftp://backup@vault.example.net:2022/srv' },
      };
      const clusters = {
        other: { store: 'main', endpoints: ['https://[fd00::1]:2479', 'etcd.example.net:2579'] },
      };
      const named = await render({ config: { api: VALUES.config.api, stores, clusters } });
      const ports = [9000, 7070, 80, 2022, 2479, 2579];
      const reachable = (all: readonly KubeObject[]): number[] =>
        ports.filter((port) => mayReach(all, findPod(all, 'api').labels, '10.0.0.1', port));
      expect([reachable(objects), reachable(named)]).toEqual([[], ports]);
    });
  },
);

await describeWith(
  provideTool('helm').then(() =>
    render({
      proxy: { url: 'http://proxy.example:3128', noProxy: ['10.0.0.0/8'] },
      trustedCA: { configMap: 'company-ca' },
    }),
  ),
  'the chart with a proxy and a private CA',
  (objects) => {
    it.each(['setup', 'api'])('gives both to the %s pod, and lets it reach the proxy', (component) => {
      const pod = findPod(objects, component);
      const { env, volumeMounts } = pod.spec.containers[0]!;
      expect(env).toEqual(
        expect.arrayContaining([
          { name: 'HTTPS_PROXY', value: 'http://proxy.example:3128' },
          { name: 'NO_PROXY', value: '.svc,.cluster.local,10.0.0.0/8' },
          { name: 'SSL_CERT_FILE', value: '/etc/etcd-kloset/trusted-ca/ca.crt' },
        ]),
      );
      expect(volumeMounts).toContainEqual({
        name: 'trusted-ca',
        mountPath: '/etc/etcd-kloset/trusted-ca',
        readOnly: true,
      });
      expect(pod.spec.volumes).toContainEqual({ name: 'trusted-ca', configMap: { name: 'company-ca' } });
      expect([
        mayReach(objects, pod.labels, '10.0.0.9', 3128),
        mayReach(objects, pod.labels, '10.0.0.9', 3129),
      ]).toEqual([true, false]);
    });

    it('gives no proxy to the controller, which may not reach it', async () => {
      const withController = await render({
        proxy: { url: 'http://proxy.example:3128' },
        controller: { enabled: true },
      });
      const { env = [] } = findPod(withController, 'controller').spec.containers[0]!;
      expect(env.filter(({ name }) => name.endsWith('_PROXY'))).toEqual([]);
    });

    it('takes a URL with a password from a Secret', async () => {
      const withSecret = await render({
        proxy: { url: 'http://proxy.example:3128', existingSecret: 'proxy' },
      });
      expect(findPod(withSecret, 'api').spec.containers[0]!.env).toContainEqual({
        name: 'HTTPS_PROXY',
        valueFrom: { secretKeyRef: { name: 'proxy', key: 'url' } },
      });
      await expect(render({ proxy: { existingSecret: 'proxy' } })).rejects.toThrow('also needs proxy.url');
    });
  },
);
