/** A Kubernetes API path and the object to create there. */
export type Creation = readonly [path: string, object: object];

const NAMESPACE = 'shop';
const labels = { app: 'web' };
const metadata = { name: 'web', labels };
const container = { name: 'web', image: 'registry.example/web:1' };
const spec = { containers: [container] };
const template = { metadata: { labels }, spec };

const coreResourcePath = (resource: string): string => `/api/v1/namespaces/${NAMESPACE}/${resource}`;
const groupResourcePath = (group: string, resource: string): string =>
  `/apis/${group}/namespaces/${NAMESPACE}/${resource}`;

export const CONFIG_MAPS = coreResourcePath('configmaps');
export const SECRETS = coreResourcePath('secrets');
export const DEPLOYMENTS = groupResourcePath('apps/v1', 'deployments');
export const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
export const WIDGETS = groupResourcePath('example.com/v1', 'widgets');

/** Objects of many API groups, in an order in which they can be created. */
export const BUILT_IN: readonly Creation[] = [
  ['/api/v1/namespaces', { metadata: { name: NAMESPACE } }],
  [CONFIG_MAPS, { metadata, data: { greeting: 'hello' } }],
  [SECRETS, { metadata, stringData: { password: 'correct horse' } }],
  [coreResourcePath('serviceaccounts'), { metadata }],
  [coreResourcePath('pods'), { metadata, spec }],
  [coreResourcePath('services'), { metadata, spec: { selector: labels, ports: [{ port: 80 }] } }],
  [
    coreResourcePath('events'),
    {
      metadata,
      involvedObject: { kind: 'Pod', namespace: NAMESPACE, name: 'web' },
      reason: 'Scheduled',
      message: 'somewhere',
      type: 'Normal',
    },
  ],
  [DEPLOYMENTS, { metadata, spec: { replicas: 3, selector: { matchLabels: labels }, template } }],
  [
    groupResourcePath('batch/v1', 'cronjobs'),
    { metadata, spec: { schedule: '17 * * * *', jobTemplate: sampleJob() } },
  ],
  [
    groupResourcePath('coordination.k8s.io/v1', 'leases'),
    { metadata, spec: { holderIdentity: 'web-1', leaseDurationSeconds: 15 } },
  ],
  [
    groupResourcePath('rbac.authorization.k8s.io/v1', 'roles'),
    { metadata, rules: [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get'] }] },
  ],
  [
    groupResourcePath('rbac.authorization.k8s.io/v1', 'rolebindings'),
    {
      metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'web' },
      subjects: [{ kind: 'ServiceAccount', name: 'web', namespace: NAMESPACE }],
    },
  ],
  [groupResourcePath('networking.k8s.io/v1', 'networkpolicies'), { metadata, spec: { podSelector: {} } }],
  ['/apis/scheduling.k8s.io/v1/priorityclasses', { metadata, value: 1000 }],
  ['/apis/storage.k8s.io/v1/storageclasses', { metadata, provisioner: 'disk.example.com' }],
];

/** A custom resource definition. The kind is served a moment after the definition is created. */
export const WIDGET_DEFINITION: Creation = [
  DEFINITIONS,
  {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', singular: 'widget', kind: 'Widget', listKind: 'WidgetList' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: {
              type: 'object',
              properties: { spec: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
            },
          },
        },
      ],
    },
  },
];

export const WIDGET: Creation = [
  WIDGETS,
  { apiVersion: 'example.com/v1', kind: 'Widget', metadata, spec: { size: 7, colours: ['red', 'blue'] } },
];

function sampleJob(): object {
  return { spec: { template: { spec: { containers: [container], restartPolicy: 'Never' } } } };
}
