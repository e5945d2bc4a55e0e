import { readFileSync } from 'node:fs';
import path from 'node:path';
import { KubeApiError } from '../errors.ts';
import { type KubeClient } from '../kube/kube-client.ts';
import { type ManagementCluster } from '../management-cluster.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { discoverTargets } from './find-targets.ts';
import { Discovery } from './discovery.ts';
import { type DiscoveredKind, type ControlPlaneObject, KINDS } from './control-plane-kinds.ts';

const metadata = { name: 'prod', namespace: 'tenant', uid: 'uid' };
/** Metadata of a StatefulSet whose labels name its control plane. */
const labelled = { ...metadata, name: 'kmc-prod-etcd', labels: { cluster: 'prod', release: 'prod' } };
const reference = (name: string, keyPath: string, namespace = 'tenant') => ({
  secretReference: { name, namespace, keyPath },
});
const dataStore = {
  driver: 'etcd',
  endpoints: ['etcd-0.etcd.tenant.svc:2379'],
  tlsConfig: {
    certificateAuthority: { certificate: reference('certs', 'ca.crt') },
    clientCertificate: {
      certificate: reference('root', 'tls.crt'),
      privateKey: reference('root', 'tls.key'),
    },
  },
};
const entry = (secretName: string, key: string) => ({ secretName, key });
const client = (name: string) => ({ cert: entry(name, 'tls.crt'), key: entry(name, 'tls.key') });

/** A fake Kubernetes client that lists these objects for one kind, and answers 404 for all other kinds. */
const kubeWith = (kind: DiscoveredKind, ...objects: ControlPlaneObject[]): KubeClient =>
  ({
    list: (place: string) =>
      place === `/apis/${KINDS[kind].apiVersion}/${KINDS[kind].plural}`
        ? Promise.resolve({ metadata: {}, items: objects })
        : Promise.reject(new KubeApiError(place, 404, 'There is no such kind.')),
  }) as unknown as KubeClient;

describe('discovery of hosted control planes', () => {
  it.each<[DiscoveredKind, object, object, ControlPlaneObject['metadata']?]>([
    [
      'kamaji',
      dataStore,
      {
        endpoints: ['https://etcd-0.etcd.tenant.svc:2379'],
        tls: { ca: entry('certs', 'ca.crt'), ...client('root') },
      },
    ],
    [
      'hypershift',
      { etcd: { managementType: 'Managed' } },
      {
        endpoints: ['https://etcd-client.tenant.svc:2379'],
        tls: {
          ca: entry('etcd-signer', 'ca.crt'),
          cert: entry('etcd-client-tls', 'etcd-client.crt'),
          key: entry('etcd-client-tls', 'etcd-client.key'),
        },
      },
    ],
    [
      'etcd-druid',
      {
        etcd: {
          clientUrlTls: {
            tlsCASecretRef: { name: 'ca-etcd', dataKey: 'bundle.crt' },
            clientTLSSecretRef: { name: 'etcd-client' },
          },
        },
      },
      {
        endpoints: ['https://prod-client.tenant.svc:2379'],
        tls: { ca: entry('ca-etcd', 'bundle.crt'), ...client('etcd-client') },
      },
    ],
    ['etcd-druid', { etcd: { clientPort: 2389 } }, { endpoints: ['http://prod-client.tenant.svc:2389'] }],
    [
      'etcd-operator',
      { size: 2, tls: { provider: 'auto' } },
      { endpoints: ['http://prod-0.prod.tenant.svc:2379', 'http://prod-1.prod.tenant.svc:2379'] },
    ],
    [
      'k0smotron',
      { serviceName: 'kmc-prod-etcd', replicas: 1 },
      {
        endpoints: ['https://kmc-prod-etcd-0.kmc-prod-etcd.tenant.svc:2379'],
        tls: { ca: entry('prod-etcd', 'tls.crt'), ...client('prod-apiserver-etcd-client') },
      },
      labelled,
    ],
    [
      'vcluster',
      { serviceName: 'prod-etcd-headless' },
      {
        endpoints: ['https://kmc-prod-etcd-0.prod-etcd-headless.tenant.svc:2379'],
        tls: {
          ca: entry('prod-certs', 'etcd-ca.crt'),
          cert: entry('prod-certs', 'apiserver-etcd-client.crt'),
          key: entry('prod-certs', 'apiserver-etcd-client.key'),
        },
      },
      labelled,
    ],
    [
      'cozystack-etcd-operator',
      {
        tls: { client: { serverSecretRef: { name: 's' }, operatorClientSecretRef: { name: 'c' } } },
        auth: { enabled: true, rootCredentialsSecretRef: { name: 'root' } },
      },
      {
        endpoints: ['https://prod-client.tenant.svc:2379'],
        tls: { ca: entry('s', 'ca.crt'), ...client('c') },
        auth: { user: 'root', password: entry('root', 'password') },
      },
    ],
    [
      'cozystack-etcd-operator',
      { tls: { client: { certManager: { serverIssuerRef: {}, operatorClientIssuerRef: {} } } } },
      { tls: { ca: entry('prod-server-tls', 'ca.crt'), ...client('prod-operator-client-tls') } },
    ],
    [
      'aenix-etcd-operator',
      { security: { tls: { serverSecret: 's', serverTrustedCASecret: 'ca', clientSecret: 'c' } } },
      { endpoints: ['https://prod.tenant.svc:2379'], tls: { ca: entry('ca', 'ca.crt'), ...client('c') } },
    ],
    [
      'statefulset',
      { serviceName: 'etcd', replicas: 2 },
      { endpoints: ['prod-0.etcd.tenant.svc:2379', 'prod-1.etcd.tenant.svc:2379'] },
    ],
  ])(
    'builds a BackupTarget that is owned by the %s control plane',
    async (kind, spec, found, of = metadata) => {
      const discover = [
        { kind, spec: { store: 'main' } },
        { kind: kind === 'kamaji' ? ('hypershift' as const) : ('kamaji' as const), spec: { store: 'main' } },
      ];
      const { targets } = await discoverTargets(
        kubeWith(kind, { metadata: of, spec } as ControlPlaneObject),
        discover,
      );
      expect(targets).toMatchObject([
        {
          metadata: { name: 'prod', namespace: 'tenant', ownerReferences: [{ uid: 'uid' }] },
          spec: { store: 'main', ...found },
        },
      ]);
    },
  );

  it.each<[DiscoveredKind, object, string[]]>([
    ['kamaji', dataStore, ['certs', 'root']],
    [
      'hypershift',
      {
        etcd: { managementType: 'Managed' },
        secretEncryption: { aescbc: { activeKey: { name: 'prod-key' } } },
      },
      ['etcd-signer', 'root-ca', 'sa-signing-key', 'kas-secret-encryption-config', 'prod-key'],
    ],
    ['k0smotron', { serviceName: 'etcd' }, ['prod-etcd', 'prod-ca', 'prod-sa', 'prod-proxy']],
    ['vcluster', { serviceName: 'etcd' }, ['prod-certs']],
  ])('attaches the Secrets that a restore of a %s control plane needs', async (kind, spec, names) => {
    const labels = { cluster: 'prod', release: 'prod' };
    const object = { metadata: { ...labelled, labels }, spec } as ControlPlaneObject;
    const { targets } = await discoverTargets(kubeWith(kind, object), [{ kind, spec: {} }]);
    const attach = names.map((secretName) => ({ secretName, optional: true }));
    expect(targets[0]!.spec.attach).toEqual(expect.arrayContaining(attach));
  });

  it('reports a control plane that does not use etcd, or whose Secrets are in several namespaces', async () => {
    const apart = {
      ...dataStore,
      tlsConfig: {
        ...dataStore.tlsConfig,
        certificateAuthority: { certificate: reference('certs', 'ca.crt', 'other') },
      },
    };
    const objects = [{ ...dataStore, driver: 'MySQL' }, apart].map((spec, index) => ({
      metadata: { name: `store-${index}` },
      spec,
    }));
    const found = await discoverTargets(kubeWith('kamaji', ...objects), [{ kind: 'kamaji', spec: {} }]);
    expect(found).toMatchObject({
      targets: [],
      skipped: [
        { object: 'DataStore store-0', reason: 'its driver is not etcd' },
        {
          object: 'DataStore store-1',
          reason: expect.stringContaining('Secrets of one namespace') as string,
        },
      ],
    });
  });

  it('continues if one kind cannot be listed, but skips StatefulSets, which might belong to that kind', async () => {
    const kube = {
      list: (place: string) =>
        place.includes('kamaji')
          ? Promise.reject(new KubeApiError(place, 429, 'Too many requests.'))
          : Promise.resolve({
              items: [
                { metadata: { ...metadata, name: path.basename(place) }, spec: { serviceName: 'etcd' } },
              ],
            }),
    } as unknown as KubeClient;
    const kinds = ['kamaji', 'etcd-druid', 'statefulset'] as const;
    const { targets, skipped } = await discoverTargets(
      kube,
      kinds.map((kind) => ({ kind, spec: {} })),
    );
    expect(targets.map((target) => target.metadata.name)).toEqual(['etcds']);
    expect(skipped.map(({ object }) => object)).toEqual(['every DataStore', 'every StatefulSet']);
  });

  it('merges the discovered Secrets with the configured attachments', async () => {
    const kube = kubeWith('kamaji', { metadata, spec: dataStore });
    const attached = async (...attach: object[]): Promise<unknown> =>
      (await discoverTargets(kube, [{ kind: 'kamaji', spec: { attach } }])).targets[0]!.spec.attach;
    expect(await attached({ secretName: 'more' }, { secretName: 'root' })).toEqual([
      { secretName: 'more' },
      { secretName: 'root' },
      { secretName: 'certs', optional: true },
    ]);
    expect(await attached()).toEqual([]);
  });

  it('suspends a target while Gardener hibernates its control plane', async () => {
    for (const [replicas, suspend] of [
      [0, true],
      [3, undefined],
    ]) {
      const kube = kubeWith('etcd-druid', { metadata, spec: { replicas } });
      expect((await discoverTargets(kube, [{ kind: 'etcd-druid', spec: {} }])).targets[0]!.spec.suspend).toBe(
        suspend,
      );
    }
  });

  it('finds a k0smotron Cluster that overrides the app label', async () => {
    const labels = { app: 'shop', cluster: 'prod' };
    const sets = ['kmc-prod-etcd', 'unrelated'].map((name) => ({
      metadata: { ...metadata, name, labels },
      spec: { serviceName: name },
    }));
    const { targets } = await discoverTargets(kubeWith('k0smotron', ...sets), [
      { kind: 'k0smotron', spec: {} },
    ]);
    expect(KINDS.k0smotron.selector).not.toContain('app=');
    expect(targets.map(({ spec }) => spec.endpoints)).toEqual([
      ['https://kmc-prod-etcd-0.kmc-prod-etcd.tenant.svc:2379'],
    ]);
  });

  it('builds one BackupTarget if several entries match the same control plane', async () => {
    const object = { metadata, spec: { serviceName: 'etcd' } } as ControlPlaneObject;
    const discover = ['first', 'second'].map((store) => ({ kind: 'statefulset' as const, spec: { store } }));
    const { targets } = await discoverTargets(kubeWith('statefulset', object), discover);
    expect(targets.map(({ spec }) => spec.store)).toEqual(['first']);
  });

  it('creates the other BackupTargets if Kubernetes rejects one', async () => {
    const made: string[] = [];
    const spec = { serviceName: 'etcd' };
    const objects = ['going', 'there'].map((namespace) => ({ metadata: { ...metadata, namespace }, spec }));
    const kube = Object.assign(kubeWith('statefulset', ...(objects as ControlPlaneObject[])), {
      create: (place: string) =>
        place.includes('/going/')
          ? Promise.reject(new KubeApiError(place, 403, 'It is being terminated.'))
          : Promise.resolve(made.push(place)),
    });
    const management = { kube, targets: { all: () => [] } } as unknown as ManagementCluster;
    const warnings: unknown[] = [];
    const log = { warn: (_: string, fields: unknown) => warnings.push(fields) };
    const discovery = new Discovery(management, [{ kind: 'statefulset', spec: { store: 'main' } }], log);
    await discovery.discoverAndApplyTargets();
    expect(made).toEqual([expect.stringContaining('/namespaces/there/backuptargets')]);
    await discovery.discoverAndApplyTargets();
    const skipped = [
      {
        object: 'BackupTarget going/prod',
        reason: expect.stringContaining('It is being terminated') as string,
      },
    ];
    expect({ skipped: discovery.skipped, warnings }).toMatchObject({ skipped, warnings: skipped });
  });

  it('supports only kinds that the chart grants permission to list and that the manual documents', () => {
    const read = (file: string) =>
      readFileSync(path.resolve(import.meta.dirname, '../../../..', file), 'utf8');
    const chart = read('charts/etcd-kloset/templates/_helpers.tpl');
    const page = read('docs/services/hosted-control-planes.md');
    for (const [name, { apiVersion, plural }] of Object.entries(KINDS)) {
      const group = apiVersion.replace(/\/.*/, '');
      expect(chart).toContain(`${name}: { apiGroups: [${group}], resources: [${plural}] }`);
      expect(page).toContain(`\`${name}\``);
    }
  });

  it('updates a BackupTarget when its control plane changes, unless a user created it', async () => {
    const written: string[] = [];
    const replicas = { serviceName: 'etcd', replicas: 1 };
    const kube = Object.assign(kubeWith('statefulset', { metadata, spec: replicas }), {
      create: (place: string) => Promise.resolve(written.push(`new ${place}`)),
      replace: (place: string) => Promise.resolve(written.push(`changed ${place}`)),
    });
    const discover = [{ kind: 'statefulset' as const, spec: { store: 'main' } }];
    const runDiscovery = async (...there: BackupTarget[]): Promise<string[]> => {
      const management = { kube, targets: { all: () => there } } as unknown as ManagementCluster;
      await new Discovery(management, discover, { warn: () => undefined }).discoverAndApplyTargets();
      return written.splice(0);
    };
    const place = '/apis/etcd-kloset.io/v1alpha1/namespaces/tenant/backuptargets';
    expect(await runDiscovery()).toEqual([`new ${place}?fieldValidation=Strict`]);
    const spec = { store: 'main', endpoints: ['prod-0.etcd.tenant.svc:2379'] };
    const labels = { 'etcd-kloset.io/found-by': 'statefulset' };
    expect(await runDiscovery({ metadata: { ...metadata, labels }, spec })).toEqual([]);
    const old = { ...spec, endpoints: ['old:2379'] };
    expect(await runDiscovery({ metadata: { ...metadata, labels }, spec: old })).toEqual([
      `changed ${place}/prod?fieldValidation=Strict`,
    ]);
    expect(await runDiscovery({ metadata, spec: old })).toEqual([]);
  });
});
