/* Turns the plan into the files of one host. It has no side effects. */
import { isKlosetError } from '@etcd-kloset/errors';
import { updateEnvironmentFile, CONFIG_FILES, type Variables } from '@etcd-kloset/hosts';
import {
  type Credential,
  encodeCredential,
  limitCredentialToCluster,
  parseCredential,
} from '@etcd-kloset/kloset';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type HostFiles } from './pending-installation.ts';
import { formatHostSettings, type HostSettings } from './host-settings.ts';
import { listApiServerNames, type Plan, type PlannedHost } from './plan.ts';
import { mayHostsPrune } from './protection.ts';
import { FULL_EVERY_VARIABLE } from './full-snapshot-interval.ts';
import { type Session } from './session.ts';
import { SECOND_STORE_VARIABLE } from './store-access.ts';
import { toFolderPath } from './store-address.ts';
import { formatUnits } from './units.ts';
import { type SetupKeys } from './setup-keys.ts';

/** The default environment variables, which the administrator may change in backup.env. */
const DEFAULT_VARIABLES = { ETCD_KLOSET_VERIFY_CHANGE_LOG: 'true' } as const;

/** Release 0.3 wrote these lines into every backup.env. */
const FORMER_DEFAULT_LINES = ['ETCD_KLOSET_MAX_AGE=2h', 'ETCD_KLOSET_MAX_LAG=5m'];

const RETENTION_VARIABLE = /^ETCD_KLOSET_(KEEP_(LAST|WITHIN|\w+LY)|TIME_ZONE)$/;

export function buildHostFiles(
  plan: Plan,
  host: PlannedHost,
  keys: SetupKeys,
  archive: Session['archive'],
): HostFiles {
  const { role, cluster, protection, retention, channels } = plan;
  const { member, access: storeAccess, program } = host;
  const apiServers = listApiServerNames(plan.hosts);
  const settings: HostSettings = {
    role,
    name: member?.name ?? host.hostname,
    ...(apiServers.length > 0 && { apiServers }),
    ...(member !== undefined && member.kind === undefined && { isEndpointOnly: true }),
    program: program.path,
    retention,
    usesStoredPolicy: true,
    ...((storeAccess.origin === 'given' ||
      plan.hosts.some((each) => each.settings?.hasChosenCredentials)) && {
      hasChosenCredentials: true,
    }),
    prunes: mayHostsPrune(protection),
    mayDeleteFrom: protection.isDeleteAllowed ? keys.ring.store : undefined,
    extendsLocks: protection.lock !== undefined,
    channels,
  };
  const variables = {
    ETCD_KLOSET_STORE: storeAccess.address,
    ETCD_KLOSET_STORE_ID: keys.ring.store,
    ETCD_KLOSET_CLUSTER: cluster,
    [SECOND_STORE_VARIABLE]: storeAccess.secondAddress,
    ...(host.interval !== undefined && { ETCD_KLOSET_INTERVAL: host.interval }),
    ...(host.fullEvery !== undefined && { [FULL_EVERY_VARIABLE]: host.fullEvery }),
    // The policy includes these values. As variables, they would override it.
    ...Object.fromEntries(
      Object.keys(host.variables)
        .filter(
          (name) =>
            RETENTION_VARIABLE.test(name) || FORMER_DEFAULT_LINES.includes(`${name}=${host.variables[name]}`),
        )
        .map((name) => [name, undefined]),
    ),
    ...storeAccess.variables,
    ...member?.variables,
    ...Object.fromEntries(Object.entries(DEFAULT_VARIABLES).filter(([name]) => !(name in host.variables))),
  };
  const storeKeysByFileName = {
    ...(role === 'member' && { [CONFIG_FILES.writerKey]: keys.writer! }),
    ...(settings.prunes && { [CONFIG_FILES.maintenanceKey]: keys.maintenance! }),
  };
  // A host that gets its keys from a secret manager must not have them on its disk.
  const keyFileEntries = Object.entries(
    host.variables['ETCD_KLOSET_KEY_COMMAND'] ? {} : storeKeysByFileName,
  ).map(([name, credential]): [string, string] => [
    name,
    reuseInstalledKeyOrEncodeNew(host.files[name], limitCredentialToCluster(credential, cluster)),
  ]);
  return {
    // The keys and credentials come first, because backup.env makes the units use them.
    config: {
      ...storeAccess.files,
      ...Object.fromEntries(keyFileEntries),
      [CONFIG_FILES.settings]: formatHostSettings(settings),
      [CONFIG_FILES.variables]: updateEnvironmentFile(host.files[CONFIG_FILES.variables] ?? '', variables),
    },
    ...buildUnitFiles(settings, variables, archive),
  };
}

export function buildUnitFiles(
  { role, program }: HostSettings,
  variables: Partial<Variables>,
  { launcher, backupUnit }: Session['archive'],
): Omit<HostFiles, 'config'> {
  const [storeFolder, secondStoreFolder] = ['ETCD_KLOSET_STORE', SECOND_STORE_VARIABLE].map((name) => {
    const address = variables[name];
    return address && detectStorageKind(address) === 'local' ? toFolderPath(address) : undefined;
  });
  return { launcher, units: formatUnits({ backupUnit, role, program, storeFolder, secondStoreFolder }) };
}

/**
 * Returns the installed key if it equals the new credential apart from its issue time. Otherwise, as after a key
 * rotation, returns the new one.
 */
function reuseInstalledKeyOrEncodeNew(installed: string | undefined, credential: Credential): string {
  if (installed === undefined) return encodeCredential(credential);
  try {
    const { issued: issuedAt } = parseCredential(installed, 'the installed key');
    if (encodeCredential({ ...credential, issued: issuedAt }) === installed) return installed;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
  }
  return encodeCredential(credential);
}
