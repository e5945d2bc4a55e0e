import { type ApiConfig } from '@etcd-kloset/platform';
import { ApiError } from '../api-error.ts';

type Claims = Readonly<Record<string, unknown>>;
type Provider = Pick<NonNullable<ApiConfig['openid']>, 'groups' | 'groupsClaim'>;

const MAX_GROUPS_SHOWN = 10;
const MAX_OTHER_GROUPS = 10;

/** A claim by its name or, if there is none of that name, by a path such as Keycloak's `realm_access.roles`. */
export function readClaim(claims: Claims, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name];
  return name
    .split('.')
    .reduce<unknown>(
      (parentValue, key) =>
        Object.hasOwn(Object(parentValue) as object, key) ? (parentValue as Claims)[key] : undefined,
      claims,
    );
}

/** Entra ID replaces a list of more than 200 groups with a reference to Microsoft Graph. */
export function hasGroupOverage(claims: Claims, groupsClaim: string): boolean {
  return readClaim(claims, `_claim_names.${groupsClaim}`) !== undefined;
}

/**
 * Returns the configured groups that the person is in, in the order of the configuration.
 *
 * @throws ApiError `auth.no-group`
 */
export function listMatchingGroups(
  claims: Claims,
  { groups: configuredGroups, groupsClaim }: Provider,
): [string, ...string[]] {
  if (groupsClaim === 'email' && claims['email_verified'] !== true) {
    throw new ApiError('auth.no-group', 'The provider has not verified your e-mail address.', {
      advice:
        'Verify it at the provider, or ask the operator of etcd-kloset to use another api.openid.groupsClaim.',
    });
  }
  const groupsClaimValue = readClaim(claims, groupsClaim);
  const claimedGroups =
    typeof groupsClaimValue === 'string'
      ? [groupsClaimValue]
      : Array.isArray(groupsClaimValue)
        ? groupsClaimValue.map(String)
        : [];
  const [firstGroup, ...otherGroups] = configuredGroups
    .map(({ group }) => group)
    .filter((group) => claimedGroups.includes(group));
  // The number of groups is capped, because they are kept in the session cookie, which has a size limit.
  if (firstGroup !== undefined) return [firstGroup, ...otherGroups.slice(0, MAX_OTHER_GROUPS)];
  if (claimedGroups.length > 0) {
    throw new ApiError(
      'auth.no-group',
      `None of your groups has access: ${claimedGroups.slice(0, MAX_GROUPS_SHOWN).join(', ')}.`,
      {
        advice: 'Ask the operator of etcd-kloset to add one of these groups to api.openid.groups.',
      },
    );
  }
  if (hasGroupOverage(claims, groupsClaim)) {
    throw new ApiError(
      'auth.no-group',
      'You are in so many groups that the provider left them out of the token.',
      {
        advice:
          'Ask the operator of etcd-kloset to use app roles (api.openid.groupsClaim: roles), or to limit the claim to the groups that are assigned to the application.',
      },
    );
  }
  const claimNamesText = Object.keys(claims).sort().join(', ');
  throw new ApiError('auth.no-group', 'The provider reported no groups for you.', {
    advice: `Ask the operator of etcd-kloset to check api.openid.groupsClaim and scopes. The groups are expected in the claim ${groupsClaim}, and the provider sent: ${claimNamesText}.`,
  });
}
