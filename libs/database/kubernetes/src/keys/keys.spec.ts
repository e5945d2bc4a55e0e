import { KubernetesError } from '../kubernetes-error.ts';
import { listEtcdKeysForKubectlName } from './resolve-object-name.ts';
import { type ObjectKey, parseObjectKey } from './parse-object-key.ts';
import { parseResourceFromCrd } from './resources.ts';

const REGISTRY = { prefix: '/registry/' };

describe('parsing a key', () => {
  it.each<[string, ObjectKey]>([
    [
      '/registry/deployments/shop/web',
      { ...REGISTRY, group: 'apps', resource: 'deployments', namespace: 'shop', name: 'web' },
    ],
    [
      '/registry/services/specs/shop/web',
      { ...REGISTRY, resource: 'services', namespace: 'shop', name: 'web' },
    ],
    [
      '/registry/services/endpoints/shop/web',
      { ...REGISTRY, resource: 'endpoints', namespace: 'shop', name: 'web' },
    ],
    ['/registry/minions/node-1', { ...REGISTRY, resource: 'nodes', name: 'node-1' }],
    ['/registry/namespaces/shop', { ...REGISTRY, resource: 'namespaces', name: 'shop' }],
    ['/registry/events/shop/web.1', { ...REGISTRY, resource: 'events', namespace: 'shop', name: 'web.1' }],
    [
      '/registry/ingress/shop/web',
      { ...REGISTRY, group: 'networking.k8s.io', resource: 'ingresses', namespace: 'shop', name: 'web' },
    ],
    [
      '/registry/clusterroles/system:node',
      { ...REGISTRY, group: 'rbac.authorization.k8s.io', resource: 'clusterroles', name: 'system:node' },
    ],
    [
      '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com',
      {
        ...REGISTRY,
        group: 'apiextensions.k8s.io',
        resource: 'customresourcedefinitions',
        name: 'widgets.example.com',
      },
    ],
    [
      '/registry/example.com/widgets/shop/one',
      { ...REGISTRY, group: 'example.com', resource: 'widgets', namespace: 'shop', name: 'one' },
    ],
    [
      '/registry/example.com/gadgets/one',
      { ...REGISTRY, group: 'example.com', resource: 'gadgets', name: 'one' },
    ],
    ['/registry/ranges/serviceips', { ...REGISTRY, resource: 'ranges', name: 'serviceips' }],
    ['/registry/masterleases/10.0.0.1', { ...REGISTRY, resource: 'masterleases', name: '10.0.0.1' }],
    ['/registry/pods/shop/', { ...REGISTRY, resource: 'pods', namespace: 'shop' }],
    ['/registry/pods/', { ...REGISTRY, resource: 'pods' }],
    [
      '/openshift.io/oauth/clients/console',
      { prefix: '/openshift.io/', group: 'oauth.openshift.io', resource: 'oauthclients', name: 'console' },
    ],
    [
      '/clusters/a/pods/shop/web',
      { prefix: '/clusters/a/', resource: 'pods', namespace: 'shop', name: 'web' },
    ],
    ['/pods/shop/web', { prefix: '/', resource: 'pods', namespace: 'shop', name: 'web' }],
  ])('splits %s into its parts', (key, place) => {
    expect(parseObjectKey(key, ['/', '/registry/', '/openshift.io/', '/clusters/a/'])).toEqual(place);
  });

  it('returns undefined for a key that is not under an API server prefix', () => {
    expect(parseObjectKey('/registry/pods/shop/web', ['/own/'])).toBeUndefined();
    expect(parseObjectKey('/registry/', ['/registry/'])).toBeUndefined();
  });
});

describe('resolving a kubectl-style name', () => {
  const keys = (words: string, namespace?: string): readonly string[] =>
    listEtcdKeysForKubectlName(words, { namespace, prefixes: ['/registry/'] });

  it.each([
    ['deployment/web', '/registry/deployments/shop/web'],
    ['deployments.apps/web', '/registry/deployments/shop/web'],
    ['deployments.v1.apps/web', '/registry/deployments/shop/web'],
    ['Deployment web', '/registry/deployments/shop/web'],
    ['deploy web', '/registry/deployments/shop/web'],
    ['svc/web', '/registry/services/specs/shop/web'],
    ['ep/web', '/registry/services/endpoints/shop/web'],
    ['ing/web', '/registry/ingress/shop/web'],
    ['ns/shop', '/registry/namespaces/shop'],
    ['node/a.example.com', '/registry/minions/a.example.com'],
    ['clusterrole/system:node', '/registry/clusterroles/system:node'],
    [
      'crd/widgets.example.com',
      '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com',
    ],
    ['secrets', '/registry/secrets/shop/'],
    ['pv', '/registry/persistentvolumes/'],
  ])('maps %s to %s', (words, key) => {
    expect(keys(words, 'shop')).toEqual([key]);
  });

  it('defaults to the default namespace for an object, and to all namespaces for a resource', () => {
    expect(keys('cm/web')).toEqual(['/registry/configmaps/default/web']);
    expect(keys('cm')).toEqual(['/registry/configmaps/']);
  });

  it('tries a custom resource with and without a namespace, and in the plural', () => {
    expect(keys('widgets.example.com/one', 'shop').slice(0, 2)).toEqual([
      '/registry/example.com/widgets/shop/one',
      '/registry/example.com/widgets/one',
    ]);
    expect(keys('widget.example.com/one', 'shop')).toContain('/registry/example.com/widgets/shop/one');
  });

  it('returns a single key for a custom resource whose definition is known', () => {
    const names = { plural: 'widgets', singular: 'widget', kind: 'Widget', shortNames: ['wg'] };
    const definition = { spec: { group: 'example.com', scope: 'Namespaced', names } };
    const options = {
      namespace: 'shop',
      prefixes: ['/registry/'],
      customResources: [parseResourceFromCrd(definition)!],
    };
    for (const words of ['wg/one', 'widget/one', 'Widget.example.com/one'])
      expect(listEtcdKeysForKubectlName(words, options)).toEqual(['/registry/example.com/widgets/shop/one']);
  });

  it('tries the OpenShift prefix first for OpenShift objects', () => {
    const prefixes = ['/kubernetes.io/', '/openshift.io/'];
    expect(listEtcdKeysForKubectlName('route/web', { prefixes })).toEqual([
      '/openshift.io/routes/default/web',
      '/kubernetes.io/routes/default/web',
      '/openshift.io/route.openshift.io/routes/default/web',
      '/kubernetes.io/route.openshift.io/routes/default/web',
    ]);
    expect(listEtcdKeysForKubectlName('pod/web', { prefixes })[0]).toBe('/kubernetes.io/pods/default/web');
  });

  it.each(['', '/registry/pods', 'widget/one', 'deployment/web/x', 'deployments.example/web', '../x'])(
    'rejects the invalid name %j',
    (words) => {
      expect(() => keys(words)).toThrow(KubernetesError);
    },
  );
});

it('a key that was resolved from a name parses back to that name', () => {
  for (const words of ['deployments', 'services', 'endpoints', 'ingresses', 'configmaps', 'oauthclients'])
    for (const key of listEtcdKeysForKubectlName(`${words}/x`, { prefixes: ['/registry/'] }).slice(0, 1))
      expect(parseObjectKey(key, ['/registry/'])).toMatchObject({ resource: words, name: 'x' });
});
