/**
 * Returns a CustomResourceDefinition for a third-party kind that accepts any fields.
 *
 * @param apiVersion group and version
 */
export function schemalessCrd(
  apiVersion: string,
  kind: string,
  scope: 'Namespaced' | 'Cluster' = 'Namespaced',
): object {
  const [group, version] = apiVersion.split('/');
  const singular = kind.toLowerCase();
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${singular}s.${group}`,
      // The API server requires this annotation for CRDs in `*.k8s.io` and `*.kubernetes.io` groups.
      annotations: { 'api-approved.kubernetes.io': 'unapproved, for tests' },
    },
    spec: {
      group,
      scope,
      names: { kind, singular, plural: `${singular}s` },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  };
}
