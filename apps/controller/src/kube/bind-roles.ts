import { hasKubeStatus, KubeApiError } from '../errors.ts';
import { type KubeRequests } from './kube-client.ts';
import { buildNamespacedPath } from './workloads.ts';

const RBAC = 'rbac.authorization.k8s.io';

/**
 * Binds ClusterRoles to the controller in one namespace. RBAC cannot grant a permission in all namespaces except the one with the
 * owner key, so the chart lets the controller create its own RoleBindings in the namespaces that an admission policy allows.
 *
 * @returns whether the namespace has any of the bindings now
 */
export async function bindRoles(
  kube: Pick<KubeRequests, 'create'>,
  roles: readonly string[],
  namespace: string,
): Promise<boolean> {
  const selfSubjectReview = await kube.create<{ status: { userInfo: { username: string } } }>(
    '/apis/authentication.k8s.io/v1/selfsubjectreviews',
    {},
  );
  let hasAnyBinding = false;
  for (const role of roles) {
    try {
      await kube.create(buildNamespacedPath(`/apis/${RBAC}/v1`, 'rolebindings', namespace), {
        metadata: { name: `${role}-on-demand`, labels: { 'app.kubernetes.io/managed-by': 'etcd-kloset' } },
        roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
        subjects: [{ apiGroup: RBAC, kind: 'User', name: selfSubjectReview.status.userInfo.username }],
      });
      hasAnyBinding = true;
    } catch (error) {
      if (!(error instanceof KubeApiError) || error.retryable) throw error;
      hasAnyBinding ||= hasKubeStatus(error, 409);
    }
  }
  return hasAnyBinding;
}
