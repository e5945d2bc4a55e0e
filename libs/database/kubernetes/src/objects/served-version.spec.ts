import { parse } from 'yaml';
import { type JsonObject } from '../json.ts';
import { parseResourceFromCrd } from '../keys/resources.ts';
import { type Manifest, toManifest } from './manifest.ts';

/** @param apiServices The API services of the object's cluster. An empty list means that they are unknown. */
function manifest(
  apiVersion: string,
  kind: string,
  rest = '{}',
  apiServices: readonly string[] = [],
): Manifest {
  const object = { apiVersion, kind, ...(parse(rest) as JsonObject) };
  return toManifest(object, { types: { apiServices: new Set(apiServices), customResources: [] } });
}

describe('an object that is stored in an old API version', () => {
  /** The API services of Kubernetes 1.31, which still serves v1beta1 of these groups for other kinds. */
  const SERVED = [
    ...['v1.', 'v1.apps', 'v1.batch', 'v1.policy', 'v1.rbac.authorization.k8s.io', 'v1.scheduling.k8s.io'],
    ...['v1.storage.k8s.io', 'v1beta1.storage.k8s.io', 'v1.networking.k8s.io', 'v1beta1.networking.k8s.io'],
    ...['v1.autoscaling', 'v2.autoscaling'],
  ];

  it.each([
    [
      'rbac.authorization.k8s.io/v1beta1',
      'Role',
      '{ rules: [{ verbs: [get] }] }',
      'rbac.authorization.k8s.io/v1',
    ],
    ['extensions/v1beta1', 'NetworkPolicy', '{ spec: { podSelector: {} } }', 'networking.k8s.io/v1'],
    ['extensions/v1beta1', 'DaemonSet', '{ spec: { templateGeneration: 3, template: {} } }', 'apps/v1'],
    ['batch/v1beta1', 'CronJob', '{ spec: { schedule: "@daily" } }', 'batch/v1'],
    ['scheduling.k8s.io/v1beta1', 'PriorityClass', '{ value: 7 }', 'scheduling.k8s.io/v1'],
    ['storage.k8s.io/v1beta1', 'CSIDriver', '{ spec: { attachRequired: true } }', 'storage.k8s.io/v1'],
    [
      'apiregistration.k8s.io/v1beta1',
      'APIService',
      '{ spec: { version: v1 } }',
      'apiregistration.k8s.io/v1',
    ],
    ['autoscaling/v2beta2', 'HorizontalPodAutoscaler', '{ spec: { maxReplicas: 3 } }', 'autoscaling/v2'],
  ])('%s %s %s is written as %s', (apiVersion, kind, rest, now) => {
    for (const apiServices of [SERVED, []])
      expect(manifest(apiVersion, kind, rest, apiServices)).toMatchObject({
        manifest: { apiVersion: now, kind },
        remarks: [],
      });
  });

  it('keeps its version if the cluster serves it and may not have the kind in a newer version', () => {
    const attributes = manifest(
      'storage.k8s.io/v1beta1',
      'VolumeAttributesClass',
      '{ driverName: a }',
      SERVED,
    );
    expect(attributes.manifest['apiVersion']).toBe('storage.k8s.io/v1beta1');
    const job = manifest('batch/v1beta1', 'CronJob', '{}', ['v1.batch', 'v1beta1.batch']);
    expect(job.manifest['apiVersion']).toBe('batch/v1beta1');
  });

  it('gets the field names of the new version', () => {
    const ingress = manifest(
      'networking.k8s.io/v1beta1',
      'Ingress',
      `{ spec: { backend: { serviceName: web, servicePort: 80 }, rules: [{ host: a.example.com, http: { paths:
         [{ path: /, pathType: Prefix, backend: { serviceName: web, servicePort: http } }, { backend: { resource: { kind: A, name: b } } }] } }] } }`,
      SERVED,
    );
    expect(ingress.manifest).toEqual({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      spec: {
        defaultBackend: { service: { name: 'web', port: { number: 80 } } },
        rules: [
          {
            host: 'a.example.com',
            http: {
              paths: [
                {
                  path: '/',
                  pathType: 'Prefix',
                  backend: { service: { name: 'web', port: { name: 'http' } } },
                },
                { pathType: 'ImplementationSpecific', backend: { resource: { kind: 'A', name: 'b' } } },
              ],
            },
          },
        ],
      },
    });
    const budget = (selector: string): unknown =>
      manifest('policy/v1beta1', 'PodDisruptionBudget', `{ spec: { selector: ${selector} } }`, SERVED)
        .manifest['spec'];
    expect(budget('{ matchLabels: { app: a } }')).toEqual({ selector: { matchLabels: { app: 'a' } } });
    // An empty selector matched no pods in v1beta1, but matches all pods in v1.
    const key = 'pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match';
    expect(budget('{}')).toEqual({ selector: { matchExpressions: [{ key, operator: 'Exists' }] } });
  });

  it('gets a remark with a conversion command if its fields do not fit the new version', () => {
    const metrics = '[{ type: Resource, resource: { name: cpu, targetAverageUtilization: 80 } }]';
    const scaler = manifest(
      'autoscaling/v2beta1',
      'HorizontalPodAutoscaler',
      `{ spec: { metrics: ${metrics} } }`,
      SERVED,
    );
    expect(scaler.manifest['apiVersion']).toBe('autoscaling/v2beta1');
    expect(scaler.remarks).toEqual([
      expect.stringMatching(/kubectl convert -f FILE --output-version autoscaling\/v2$/),
    ]);
    expect(manifest('policy/v1beta1', 'PodSecurityPolicy', '{}', SERVED).remarks).toEqual([
      'The cluster no longer supports this kind: policy/v1beta1 is not served.',
    ]);
  });
});

describe('a custom resource', () => {
  const widget = (version: string, definition: string): Manifest =>
    toManifest(
      {
        apiVersion: `example.com/${version}`,
        kind: 'Widget',
        spec: { size: 7 },
        status: { endpoint: 'https://192.0.2.1' },
      },
      {
        types: {
          apiServices: new Set(),
          customResources: [
            parseResourceFromCrd({
              spec: {
                group: 'example.com',
                names: { plural: 'widgets', kind: 'Widget' },
                ...(parse(definition) as JsonObject),
              },
            })!,
          ],
        },
      },
    );
  const TWO =
    '[{ name: v1alpha1, served: false }, { name: v1, served: true, storage: true, subresources: { status: {} } }]';

  it('keeps its status unless the status is a subresource', () => {
    const plain = widget('v1', '{ versions: [{ name: v1, served: true, storage: true }] }');
    expect(plain.manifest['status']).toEqual({ endpoint: 'https://192.0.2.1' });
    expect(widget('v1', `{ versions: ${TWO} }`).manifest).not.toHaveProperty('status');
    // If the definition is unknown, the status is kept. The server ignores it if it is a subresource.
    expect(manifest('example.com/v1', 'Widget', '{ status: { a: b } }').manifest).toHaveProperty('status');
  });

  it('is written in a version that its definition serves', () => {
    expect(widget('v1alpha1', `{ versions: ${TWO} }`)).toMatchObject({
      manifest: { apiVersion: 'example.com/v1' },
      remarks: [],
    });
  });

  it('gets a remark with a workaround if only its operator can convert it', () => {
    const { manifest: as, remarks } = widget(
      'v1alpha1',
      `{ conversion: { strategy: Webhook }, versions: ${TWO} }`,
    );
    expect(as['apiVersion']).toBe('example.com/v1alpha1');
    expect(remarks).toEqual([
      expect.stringContaining(
        `kubectl patch crd widgets.example.com --type json -p '[{"op":"replace","path":"/spec/versions/0/served","value":true}]'`,
      ),
    ]);
  });
});
