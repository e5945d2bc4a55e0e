import { KubeApiError } from '../errors.ts';
import { type KubeRequests } from '../kube/kube-client.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { ADMISSION_POLICY, APPROVED_BY, type RestoreRun } from '../resources/restore-run.ts';

/**
 * Whether the API server enforces the admission policy for this run. Without it, users could forge an approval, or write a status
 * that names another namespace's volumes. A forged approval is tried as a dry run, which tests that the policy is
 * enforced, and not only that it exists.
 */
export async function isAdmissionPolicyEnforced(
  kube: KubeRequests,
  { metadata: { namespace, name } }: RestoreRun,
): Promise<boolean> {
  const forgedApproval = {
    metadata: { annotations: { [APPROVED_BY]: `policy-check-${crypto.randomUUID()}` } },
  };
  try {
    await kube.patch(`${buildResourcePath('restoreruns', { namespace, name })}?dryRun=All`, forgedApproval);
    return false;
  } catch (error) {
    if (
      error instanceof KubeApiError &&
      error.message.includes(`ValidatingAdmissionPolicy '${ADMISSION_POLICY}'`)
    )
      return true;
    throw error;
  }
}
