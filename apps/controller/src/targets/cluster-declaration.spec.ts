import { type ControllerConfig } from '@etcd-kloset/platform';
import { type TargetSpec } from '../resources/backup-target.ts';
import { listSecretReferences } from '../resources/target-schema.ts';
import {
  formatClusterName,
  buildCheckedClusterDeclaration,
  type FoundTarget,
  parseClusterName,
} from './cluster-declaration.ts';

const rules: ControllerConfig['rules'] = [
  {
    clusters: ['berlin'],
    namespaces: ['*'],
    stores: ['berlin'],
    labels: {},
    maxClusters: 250,
    allowRestores: false,
    inheritBackups: [],
    retentions: [],
    allowedEndpoints: ['*.{namespace}.berlin.example.net'],
  },
  {
    namespaces: ['shop', 'shop-*'],
    stores: ['main', 'other'],
    labels: { team: 'shop' },
    maxClusters: 250,
    allowRestores: false,
    inheritBackups: [],
    retentions: ['gold', 'silver'],
    allowedEndpoints: ['192.0.2.0/24'],
  },
];
const config = {
  rules,

  clusterDomain: 'cluster.local',
  clusters: { berlin: { kubeconfigFile: '/berlin' }, hamburg: {} },
};

const found = (spec: Partial<TargetSpec> = {}, management?: string, namespace = 'shop-1'): FoundTarget => ({
  management,
  managementId: 'uid',
  target: {
    metadata: { name: 'web.eu', namespace, uid: 'of-web' },
    spec: { store: 'main', endpoints: ['etcd.shop-1.svc:2379'], ...spec },
  },
});
const getRejectionReason = (target: FoundTarget): unknown => {
  try {
    return buildCheckedClusterDeclaration(config, target);
  } catch (error) {
    return (error as { reason: string }).reason;
  }
};

describe('the cluster that a BackupTarget declares', () => {
  it('has a definition that the API accepts, without the Secret references', () => {
    const tls = {
      ca: { secretName: 'a', key: 'ca.crt' },
      cert: { secretName: 'b' },
      key: { secretName: 'b' },
    };
    const { definition } = buildCheckedClusterDeclaration(
      config,
      found({ labels: { tier: 'gold' }, tls: { ...tls, serverName: 'etcd' } }),
    );
    expect(definition).toEqual({
      store: 'main',
      endpoints: ['etcd.shop-1.svc:2379'],
      allowedEndpoints: ['*.shop-1.svc', '*.shop-1.svc.cluster.local', '192.0.2.0/24'],
      tls: { serverName: 'etcd' },
      labels: {
        tier: 'gold',
        team: 'shop',
        'etcd-kloset.io/declared-by': 'controller',
        'etcd-kloset.io/declared-in': 'uid',
        'etcd-kloset.io/target-uid': 'of-web',
      },
    });
    expect(
      listSecretReferences(found({ tls }).target.spec).map(({ secretName, key }) => [secretName, key]),
    ).toEqual([
      ['a', 'ca.crt'],
      ['b', 'tls.crt'],
      ['b', 'tls.key'],
    ]);
  });

  it('has a label for its retention, and no field that the API does not know', () => {
    const { definition } = buildCheckedClusterDeclaration(
      config,
      found({ attach: [{ secretName: 'pki' }], retention: 'gold' }),
    );
    expect(definition).toMatchObject({ labels: { 'etcd-kloset.io/retention': 'gold' } });
    expect(Object.keys(definition).sort()).toEqual(['allowedEndpoints', 'endpoints', 'labels', 'store']);
  });

  it.each([true, false, undefined])(
    'keeps its settings, and is suspended only with suspend: true (%s)',
    (suspend) => {
      const settings = { schedule: { cron: '0 * * * *' }, objectiveSeconds: 7200, followSeconds: 60 };
      const { definition } = buildCheckedClusterDeclaration(config, found({ ...settings, suspend }));
      expect(definition).toMatchObject(settings);
      expect(definition['suspended']).toBe(suspend === true ? true : undefined);
    },
  );

  it.each([
    ['a namespace without a rule', found({}, undefined, 'shopping')],
    ['a store that its rule does not list', found({ store: 'berlin' })],
    ['a label that overrides a label of its rule', found({ labels: { team: 'other' } })],
    ['a retention policy that its rule does not list', found({ retention: 'short' })],
    ['a Service of another namespace', found({ endpoints: ['etcd.shop-1.svc:2379', 'etcd.bank.svc:2379'] })],
    ['an address outside its rule', found({ endpoints: ['198.51.100.1:2379'] })],
    ['its own allowedEndpoints', found({ endpoints: ['etcd.bank.svc:2379'], allowedEndpoints: ['*'] })],
    ['a Service name from a remote management cluster', found({ store: 'berlin' }, 'berlin')],
    ['a reserved label', found({ labels: { 'etcd-kloset.io/declared-in': 'x' } })],
    ['a store from the rule of another management cluster', found({ store: 'berlin' }, 'hamburg')],
  ])('is not allowed with %s', (_, target) => {
    expect(getRejectionReason(target)).toBe('NotAllowed');
  });

  it('gets the endpoint patterns of its rule, with its namespace filled in', () => {
    const spec = { store: 'berlin', endpoints: ['etcd.shop-1.berlin.example.net:2379'] };
    expect(buildCheckedClusterDeclaration(config, found(spec, 'berlin')).definition).toMatchObject({
      allowedEndpoints: ['*.shop-1.berlin.example.net'],
    });
    expect(getRejectionReason(found(spec, 'berlin', 'bank'))).toBe('NotAllowed');
  });

  it('is invalid when its name is too long', () => {
    const target = found();
    const name = 'a'.repeat(250);
    expect(
      getRejectionReason({
        ...target,
        target: { ...target.target, metadata: { name, namespace: 'shop-1' } },
      }),
    ).toBe('Invalid');
  });

  it.each([undefined, 'berlin'])(
    'has a name that maps back to the BackupTarget (management cluster: %s)',
    (management) => {
      const name = formatClusterName(management, found().target.metadata);
      expect(parseClusterName(name, management)).toEqual({ namespace: 'shop-1', name: 'web.eu' });
      expect(parseClusterName(name, 'hamburg')).toBeUndefined();
    },
  );
});
