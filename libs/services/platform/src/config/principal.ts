export const ROLES = ['viewer', 'requester', 'reader', 'operator', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/**
 * The roles that each role includes. Reading the contents of backups always needs the `reader` role itself.
 */
export const INCLUDED_ROLES: Readonly<Record<Role, readonly Role[]>> = {
  viewer: ['viewer'],
  requester: ['viewer', 'requester'],
  reader: ['viewer', 'reader'],
  operator: ['viewer', 'requester', 'operator'],
  admin: ['viewer', 'requester', 'operator', 'admin'],
};

/** An authenticated caller and its permissions. */
export interface Principal {
  /** The name of the API key or user. */
  readonly name: string;
  /** One role, or several that add up. */
  readonly role: Role | readonly Role[];
  /** Limits access to the clusters that have all of these labels. If undefined, all clusters are accessible. */
  readonly clusters: Readonly<Record<string, string>> | undefined;
  /**
   * The subfolder of `secrets.folder` for the files of clusters that the principal registers. If undefined, a principal
   * that is limited by labels may name no file, and any other one may use the whole folder.
   */
  readonly secretsFolder?: string | undefined;
  /** The etcd key prefixes that a reader may see, in the format of `formatKey`. If undefined, all keys. */
  readonly keyPrefixes?: readonly string[] | undefined;
  /** Whether a reader may ask for the values of Secrets. */
  readonly showSecrets?: boolean | undefined;
}

/** Lists a principal's roles without duplicates, the most powerful first. */
export function listRoles({ role }: Pick<Principal, 'role'>): Role[] {
  return ROLES.filter((each) => [role].flat().includes(each)).reverse();
}
