import { PlatformError } from '../errors.ts';
import { INCLUDED_ROLES, type Principal, type Role, listRoles } from '../config/principal.ts';

export type Labels = Readonly<Record<string, string>>;

/** Whether one of the principal's roles includes this role. */
export function hasRole(principal: Principal, role: Role): boolean {
  return listRoles(principal).some((ownRole) => INCLUDED_ROLES[ownRole].includes(role));
}

/** Whether the principal's label selector matches a cluster with these labels. */
export function maySeeCluster(principal: Principal, labels: Labels): boolean {
  return hasLabels(labels, principal.clusters);
}

/** Whether `labels` has all of `requiredLabels`; true if no labels are required. */
export function hasLabels(labels: Labels, requiredLabels: Labels | undefined): boolean {
  return Object.entries(requiredLabels ?? {}).every(
    ([key, value]) => Object.hasOwn(labels, key) && labels[key] === value,
  );
}

/**
 * Checks the principal's access to a cluster first, and then its role.
 *
 * @param clusterLabels the labels of the cluster that the request concerns, if any
 * @throws PlatformError `auth.role-needed`; `auth.not-visible`, which reads as if the cluster did not exist
 */
export function authorize(principal: Principal, role: Role, clusterLabels?: Labels): void {
  if (clusterLabels !== undefined && !maySeeCluster(principal, clusterLabels)) {
    throw new PlatformError('auth.not-visible', 'There is no such cluster.', {
      advice: 'Check its name.',
    });
  }
  if (!hasRole(principal, role)) {
    throw new PlatformError(
      'auth.role-needed',
      `This needs the role ${role}; the API key has the role ${listRoles(principal).join(' and ')}.`,
      {
        advice: 'Use another key, or ask an admin for one.',
        context: { role: listRoles(principal).join(), needed: role },
      },
    );
  }
}
