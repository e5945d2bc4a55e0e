import { isDeepStrictEqual } from 'node:util';
import { listRoles, type Principal, type Role } from '../config/principal.ts';

type Grant = Omit<Principal, 'name' | 'clusters'> & { readonly clusters?: Principal['clusters'] };

/**
 * Combines the permissions of a person's OpenID Connect groups. The first group decides which clusters the person sees. A further
 * group adds its roles only if it is limited to the same clusters, so no role reaches a cluster that it was not granted for.
 * A role's own limits come from the first group that grants the role.
 *
 * @param groups in the order of the configuration; at least one
 */
export function combineGroupPermissions(name: string, groups: readonly Grant[]): Principal {
  const { clusters } = groups[0]!;
  const groupsWithSameClusters = groups.filter((group) => isDeepStrictEqual(group.clusters, clusters));
  const findGroupWithRole = (role: Role): Grant | undefined =>
    groupsWithSameClusters.find((group) => listRoles(group).includes(role));
  const readerGroup = findGroupWithRole('reader');
  return {
    name,
    role: groupsWithSameClusters.flatMap(listRoles),
    clusters,
    secretsFolder: findGroupWithRole('admin')?.secretsFolder,
    keyPrefixes: readerGroup?.keyPrefixes,
    showSecrets: readerGroup?.showSecrets,
  };
}
