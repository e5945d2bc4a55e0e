/* Decides what `setup` installs. An option that is left out keeps the value that the hosts or the stored policy have. */
import { askUntilAccepted, formatNameList, type Probe, UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import { runOnAll } from '@etcd-kloset/recover';
import { redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind, REMOTE_BACKENDS } from '@etcd-kloset/storage/backends';
import { type BucketFacts, readBucketFacts } from '@etcd-kloset/storage/s3-access';
import { DEFAULT_SETUP_POLICY, formatRetentionRules, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { planNotificationChannels } from './channels.ts';
import { SetupError } from './errors.ts';
import { rethrowWithPolicy } from './host-policy.ts';
import { type HostChannel, type HostRole } from './host-settings.ts';
import { type Host, requireNoForeignUnits, requireSupportedSystemd } from './hosts.ts';
import { type ClusterMember } from './inspect-host.ts';
import { probeWhetherHostsCanDelete } from './probe-permissions.ts';
import { chooseObjectLockTerms, type Protection, toEnforcementProbe } from './protection.ts';
import { type Session, type StoreSurvey } from './session.ts';
import { planStoreAccess, type StoreAccess } from './store-access.ts';
import { getLastPathComponent, findParameter, withObjectLockParameter } from './store-address.ts';
import { hasOtherMaintainer, lacksMaintenanceKey, requireSufficientKeys } from './shared-store.ts';
import { type PlannedPolicy, planPolicies, readEarlierPolicy } from './plan-policy.ts';
import { chooseDefaultRetention } from './plan-retention.ts';

export interface PlannedHost extends Host {
  /** Undefined with `--retention-only`. */
  readonly member: ClusterMember | undefined;
  readonly access: StoreAccess;
  /** The interval of continuous backup, as `follow` takes it. Undefined for the default. */
  readonly interval: string | undefined;
}

export interface Plan {
  readonly role: HostRole;
  readonly hosts: readonly PlannedHost[];
  /** This machine's address of the store, including any Object Lock parameter. */
  readonly address: string;
  readonly survey: StoreSurvey;
  /** Only an S3 store has these facts. */
  readonly bucket?: BucketFacts | undefined;
  /** Undefined if `--retention-only` applies to all clusters of the store. */
  readonly cluster: string | undefined;
  readonly protection: Protection;
  readonly policies: readonly PlannedPolicy[];
  /** The rules as arguments of `forget`. The hosts use them only for a cluster without a stored policy. */
  readonly retention: readonly string[];
  readonly channels: readonly HostChannel[];
}

export async function planSetup(session: Session, hosts: readonly Host[]): Promise<Plan> {
  const { options } = session;
  const role = chooseRole(session, hosts);
  await requireSupportedSystemd(session, hosts);
  for (const { name, files } of hosts)
    for (const mistake of session.findIgnoredSettings(files[CONFIG_FILES.variables] ?? ''))
      session.report.warn(`${CONFIG_FILES.variables} on ${name}: ${mistake}`);
  const members = role === 'member' ? await inspectMembers(session, hosts) : [];
  const installedSettings = hosts.find(({ settings }) => settings !== undefined)?.settings;

  const { sessionWithStore, givenAddress, storeSurvey } = await chooseAndSurveyStore(session, hosts);
  const cluster = chooseClusterName(session, role, hosts, givenAddress, storeSurvey);
  requireSufficientKeys(storeSurvey, role, cluster, hosts);
  const earlierPolicy = await readEarlierPolicy(storeSurvey, givenAddress, cluster);
  const objectLockTerms = chooseObjectLockTerms(
    storeSurvey.locks,
    storeSurvey.requestedLock,
    earlierPolicy?.lock,
  );
  const addressWithLockTerms =
    objectLockTerms !== undefined
      ? withObjectLockParameter(givenAddress, `${objectLockTerms.mode}:${objectLockTerms.days}d`)
      : givenAddress;

  const wasDeleteAllowed =
    storeSurvey.keys !== undefined && installedSettings?.mayDeleteFrom === storeSurvey.keys.ring.store;
  const isDeleteAllowed = role === 'retention' || (options.allowDelete ?? wasDeleteAllowed);
  const isLockEnforced = toEnforcementProbe(storeSurvey.locks);
  const extendsLocks = objectLockTerms !== undefined;
  let storeAccessPerHost: StoreAccess[];
  let canHostsDelete: Probe;
  try {
    // Hosts that extend locks today must not stop doing so only because this machine cannot see the lock.
    const acceptsUnknownLock = options.allowDelete ?? (wasDeleteAllowed && !installedSettings.extendsLocks);
    if (!extendsLocks && !acceptsUnknownLock) requireKnownLock(isLockEnforced);
    storeAccessPerHost = await planStoreAccess(sessionWithStore, addressWithLockTerms, hosts);
    canHostsDelete = await probeWhetherHostsCanDelete(addressWithLockTerms, storeAccessPerHost, {
      extendsLocks,
      signal: session.signal,
    });
    requireDeletePermissionForRetention(role, canHostsDelete);
  } catch (error) {
    return rethrowWithPolicy(session, addressWithLockTerms, error);
  }
  const channels = await planNotificationChannels(session, installedSettings?.channels);
  const installation: Omit<Plan, 'policies' | 'retention'> = {
    role,
    hosts: hosts.map((host, index) => ({
      ...host,
      member: members[index],
      access: storeAccessPerHost[index]!,
      interval:
        role === 'member' ? chooseFollowInterval(session, [host, ...hosts], earlierPolicy) : undefined,
    })),
    address: addressWithLockTerms,
    survey: storeSurvey,
    bucket:
      detectStorageKind(givenAddress) === 's3'
        ? await readBucketFacts(givenAddress, session.signal)
        : undefined,
    cluster,
    protection: {
      lock: objectLockTerms,
      isLockEnforced,
      isVersioned: storeSurvey.locks?.versioned ?? { answer: 'no' },
      canDelete: canHostsDelete,
      isDeleteAllowed,
      isMaintainedElsewhere:
        lacksMaintenanceKey(storeSurvey) ||
        (!isDeleteAllowed && hasOtherMaintainer(storeSurvey, cluster, installedSettings)),
    },
    channels,
  };
  const policies = await planPolicies(session, installation);
  const rules =
    cluster === undefined ? chooseDefaultRetention(session, hosts) : policies[0]!.policy.retention;
  return { ...installation, policies, retention: formatRetentionRules(rules ?? { last: -1 }) };
}

function requireKnownLock(isLockEnforced: Probe): void {
  if (isLockEnforced.answer !== 'unknown') return;
  throw new SetupError(
    'setup.no-credentials',
    `it is unknown whether the bucket has Object Lock: ${isLockEnforced.reason}`,
    {
      advice:
        "Give this machine's credentials that permission. To continue without locks, and let the hosts delete backups if they can, add --allow-delete.",
    },
  );
}

export function requireDeletePermissionForRetention(role: HostRole, canDelete: Probe): void {
  if (role !== 'retention' || canDelete.answer !== 'no') return;
  throw new SetupError('setup.no-credentials', 'retention needs credentials that can delete', {
    advice:
      'Allow s3:DeleteObject and s3:DeleteObjectVersion, or give other credentials with --host-credentials.',
  });
}

export function hasStoreConfigured({ variables }: Host): boolean {
  return Boolean(variables['ETCD_KLOSET_STORE']);
}

/** @param hosts the host itself first. A new host takes the interval of the others. */
function chooseFollowInterval(
  { options }: Session,
  hosts: readonly Host[],
  earlier: ProtectionPolicy | undefined,
): string | undefined {
  if (options.interval !== undefined) return `${options.interval / 1000}s`;
  const earlierMs = earlier?.followIntervalMs ?? Infinity;
  return (
    hosts.flatMap(({ variables }) => variables['ETCD_KLOSET_INTERVAL'] || [])[0] ??
    (earlierMs < DEFAULT_SETUP_POLICY.followIntervalMs ? `${Math.max(1, earlierMs / 1000)}s` : undefined)
  );
}

function chooseRole({ options }: Session, hosts: readonly Host[]): HostRole {
  const isRetentionOnly =
    options.retentionOnly ?? hosts.every(({ settings }) => settings?.role === 'retention');
  const backupHost = hosts.find(
    ({ files: configTextByFileName, settings }) =>
      settings?.role === 'member' || configTextByFileName[CONFIG_FILES.writerKey],
  );
  if (isRetentionOnly && backupHost !== undefined) {
    throw new SetupError(
      'setup.conflict',
      `${backupHost.name} takes backups, so it cannot be the machine for retention`,
      {
        advice: 'Run the command on a machine outside the cluster, or name one with --ssh.',
      },
    );
  }
  return isRetentionOnly ? 'retention' : 'member';
}

async function inspectMembers(session: Session, hosts: readonly Host[]): Promise<ClusterMember[]> {
  requireNoForeignUnits(hosts);
  const members = await runOnAll(session, hosts, ({ operations }) =>
    operations.inspectMember({ selector: session.options.member }),
  );
  const otherClusterHosts = hosts.filter((_, index) => members[index]!.clusterId !== members[0]!.clusterId);
  if (otherClusterHosts.length > 0) {
    throw new SetupError(
      'setup.conflict',
      `${hosts[0]!.name} and ${otherClusterHosts[0]!.name} belong to different etcd clusters`,
      {
        advice: 'Nothing was changed. Run the command once for each cluster.',
      },
    );
  }
  return members;
}

interface ChosenStore {
  /** The session, with an address from the prompt as its `--store`. */
  readonly sessionWithStore: Session;
  readonly givenAddress: string;
  readonly storeSurvey: StoreSurvey;
}

/** Asks for the address if neither the options nor the hosts have one, until the store can be inspected. */
async function chooseAndSurveyStore(session: Session, hosts: readonly Host[]): Promise<ChosenStore> {
  const { options, ask } = session;
  const survey = async (store: string | undefined): Promise<ChosenStore> => {
    const sessionWithStore = { ...session, options: { ...options, store } };
    const givenAddress = chooseStoreAddress(sessionWithStore, hosts);
    const mayCreate = store !== undefined && options.retentionOnly !== true;
    return {
      sessionWithStore,
      givenAddress,
      storeSurvey: await session.surveyStore(givenAddress, { mayCreate }),
    };
  };
  if (options.store !== undefined || hosts.some(hasStoreConfigured)) {
    const address = chooseStoreAddress(session, hosts);
    return survey(options.store).catch((error: unknown) => rethrowWithPolicy(session, address, error));
  }
  const chosenStore = await askUntilAccepted(
    ask,
    'Store, such as s3://etcd-backups/prod?region=eu-central-1: ',
    survey,
  );
  if (chosenStore !== undefined) return chosenStore;
  throw new UsageError(
    '--store is missing.',
    'Give --store STORE, such as s3://etcd-backups/prod?region=eu-central-1.',
  );
}

/**
 * Keeps the `lock` parameter (Object Lock mode and period) that the hosts already use for this store, unless the given
 * address has its own.
 */
function chooseStoreAddress({ options }: Session, hosts: readonly Host[]): string {
  const address =
    options.store ?? toPortableAddress(requireCommonVariableValue(hosts, 'ETCD_KLOSET_STORE', '--store')!);
  if (detectStorageKind(address) === 'local' && options.ssh.length > 0) {
    throw new UsageError(
      'With --ssh, the store cannot be a folder, because this machine and every host must reach it.',
      `Give an address with one of these schemes: ${REMOTE_BACKENDS.map(({ scheme }) => `${scheme}://`).join(', ')}.`,
    );
  }
  const lockParameters = hosts
    .flatMap(({ variables }) => variables['ETCD_KLOSET_STORE'] ?? [])
    .filter((each) => redactUrl(each) === redactUrl(address))
    .flatMap((each) => findParameter(each, 'lock') ?? []);
  return findParameter(address, 'lock') === undefined && lockParameters.length > 0
    ? withObjectLockParameter(address, lockParameters[0])
    : address;
}

function chooseClusterName(
  { options }: Session,
  role: HostRole,
  hosts: readonly Host[],
  address: string,
  { clusters, keys }: StoreSurvey,
): string | undefined {
  const name =
    options.cluster ??
    requireCommonVariableValue(hosts, 'ETCD_KLOSET_CLUSTER', '--cluster') ??
    keys?.ring.clusterOnly?.name;
  if (role === 'retention' && name !== undefined && !clusters.includes(name))
    throw new UsageError(
      `The store has no cluster ${name}.`,
      'Check --cluster, or leave it out for all clusters.',
    );
  if (name !== undefined || role === 'retention') return name;
  if (clusters.length === 0) return getLastPathComponent(address);
  throw new UsageError(
    `The store has backups of ${formatNameList(clusters)} already.`,
    'Give --cluster NAME, with that name to continue its backups, or with a new one.',
  );
}

function requireCommonVariableValue(
  hosts: readonly Host[],
  variable: string,
  flag: string,
): string | undefined {
  const distinctValues = new Set(hosts.flatMap(({ variables }) => variables[variable] || []));
  if (distinctValues.size <= 1) return [...distinctValues][0];
  throw new UsageError(
    `The hosts differ in ${variable}: ${formatNameList([...distinctValues])}.`,
    `Choose one with ${flag}.`,
  );
}

/** The members of the cluster that are not among the hosts. */
export function listMembersNotAmongHosts(members: readonly (ClusterMember | undefined)[]): string[] {
  return members[0]?.memberNames.filter((name) => !members.some((member) => member?.name === name)) ?? [];
}

/** The control-plane hosts without a member. Only a run that names such hosts and all members replaces the installed list. */
export function listApiServerNames(hosts: readonly PlannedHost[]): string[] {
  const members = hosts.map(({ member }) => member);
  const names = members.flatMap((member) => (member?.isApiServerOnly === true ? member.name : []));
  const isComplete = names.length > 0 && listMembersNotAmongHosts(members).length === 0;
  const installedNames = isComplete ? [] : hosts.flatMap(({ settings }) => settings?.apiServers ?? []);
  return [...new Set([...names, ...installedNames])].sort();
}
