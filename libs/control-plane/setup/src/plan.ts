/* Decides what `setup` installs. An option that is left out keeps the value that the hosts or the stored policy have. */
import { formatNameList, type Probe, UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import { runOnAll } from '@etcd-kloset/recover';
import { detectStorageKind, isBucketAddress } from '@etcd-kloset/storage/backends';
import { type BucketFacts, readBucketFacts } from '@etcd-kloset/storage/s3-access';
import { DEFAULT_SETUP_POLICY, formatRetentionRules, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { planNotificationChannels } from './channels.ts';
import { type ChosenStore, chooseStore, requireCommonVariableValue } from './choose-store.ts';
import { chooseEndpointVariables, requireUsableEndpointOptions } from './endpoint-options.ts';
import { SetupError } from './errors.ts';
import { chooseFullSnapshotInterval } from './full-snapshot-interval.ts';
import { rethrowWithPolicy } from './host-policy.ts';
import { type HostChannel, type HostRole, type HostSettings } from './host-settings.ts';
import { type Host, requireNoForeignUnits, requireSupportedSystemd } from './hosts.ts';
import { type ClusterMember } from './inspect-host.ts';
import { Objections } from './objections.ts';
import { probeWhetherHostsCanDelete } from './probe-permissions.ts';
import {
  chooseObjectLockTerms,
  deletionNotAgreedError,
  needsConsentToDelete,
  type Protection,
  toEnforcementProbe,
} from './protection.ts';
import { planSecondStore, type SecondStore } from './second-store.ts';
import { type Session, type StoreSurvey } from './session.ts';
import { planStoreAccess, type StoreAccess } from './store-access.ts';
import { getLastPathComponent, withObjectLockParameter } from './store-address.ts';
import { hasOtherMaintainer, lacksMaintenanceKey, requireSufficientKeys } from './shared-store.ts';
import { type PlannedPolicy, planPolicies, readEarlierPolicy } from './plan-policy.ts';
import { chooseDefaultRetention } from './plan-retention.ts';

export interface PlannedHost extends Host {
  /** Undefined with `--retention-only`. */
  readonly member: ClusterMember | undefined;
  readonly access: StoreAccess;
  /** The interval of continuous backup, as `follow` takes it. Undefined for the default. */
  readonly interval: string | undefined;
  /** The interval between full snapshots, as `backup` takes it. Undefined if every snapshot is full. */
  readonly fullEvery?: string | undefined;
}

export interface Plan {
  readonly role: HostRole;
  readonly hosts: readonly PlannedHost[];
  /** This machine's address of the store, including any Object Lock parameter. */
  readonly address: string;
  readonly survey: StoreSurvey;
  readonly secondStore?: SecondStore | undefined;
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

/** @throws an error that names every objection which does not depend on the correction of another */
export async function planSetup(session: Session, hosts: readonly Host[]): Promise<Plan> {
  const { options } = session;
  const role = chooseRole(session, hosts);
  const objections = new Objections();
  await objections.collect(() => requireSupportedSystemd(session, hosts));
  for (const { name, files } of hosts)
    for (const mistake of session.findIgnoredSettings(files[CONFIG_FILES.variables] ?? ''))
      session.report.warn(`${CONFIG_FILES.variables} on ${name}: ${mistake}`);
  if (role === 'member') await objections.collect(() => requireNoForeignUnits(hosts));
  const members = role === 'member' ? await objections.collect(() => inspectMembers(session, hosts)) : [];
  const installedSettings = findInstalledSettings(hosts);

  const chosenStore = await objections.collect(() => chooseStore(session, hosts, role, objections));
  const secondStore = chosenStore && (await objections.collect(() => planSecondStore(chosenStore, hosts)));
  const storePlan = chosenStore && (await planStore(chosenStore, { role, hosts, secondStore }, objections));
  const channels = await objections.collect(() =>
    planNotificationChannels(
      { options, ask: objections.isEmpty ? session.ask : undefined },
      installedSettings?.channels,
    ),
  );
  // Without another objection, `confirmPlan` asks for this consent, and explains the risk.
  const mayAskForConsent = session.ask !== undefined && options.yes !== true;
  if (!objections.isEmpty && !mayAskForConsent && chosenStore !== undefined) {
    // No lock protects a folder or an SFTP store, so the need is known even if the store could not be inspected.
    const needsConsent = storePlan
      ? needsConsentToDelete(storePlan.protection)
      : !isBucketAddress(chosenStore.address) &&
        role === 'member' &&
        !(options.allowDelete ?? installedSettings?.mayDeleteFrom);
    if (needsConsent) objections.add(deletionNotAgreedError());
  }
  objections.throwIfAny();

  const { accesses, earlierPolicy, ...storeFacts } = storePlan!;
  const { address, cluster } = storeFacts;
  const installation: Omit<Plan, 'policies' | 'retention'> = {
    ...storeFacts,
    role,
    hosts: hosts.map((host, index) => ({
      ...host,
      member: members![index],
      access: accesses[index]!,
      interval:
        role === 'member' ? chooseFollowInterval(session, [host, ...hosts], earlierPolicy) : undefined,
      fullEvery: role === 'member' ? chooseFullSnapshotInterval([host, ...hosts], earlierPolicy) : undefined,
    })),
    secondStore,
    bucket: detectStorageKind(address) === 's3' ? await readBucketFacts(address, session.signal) : undefined,
    channels: channels!,
  };
  const policies = await planPolicies(session, installation);
  const rules =
    cluster === undefined ? chooseDefaultRetention(session, hosts) : policies[0]!.policy.retention;
  return { ...installation, policies, retention: formatRetentionRules(rules ?? { last: -1 }) };
}

function findInstalledSettings(hosts: readonly Host[]): HostSettings | undefined {
  return hosts.find(({ settings }) => settings !== undefined)?.settings;
}

interface StorePlan extends Pick<Plan, 'address' | 'survey' | 'cluster' | 'protection'> {
  /** The access of each host. */
  readonly accesses: readonly StoreAccess[];
  readonly earlierPolicy: ProtectionPolicy | undefined;
}

/** @returns undefined after an objection that leaves the hosts' permissions unknown */
async function planStore(
  { session: givenSession, address: givenAddress, survey }: ChosenStore,
  { role, hosts, secondStore }: Pick<Plan, 'role' | 'secondStore'> & { readonly hosts: readonly Host[] },
  objections: Objections,
): Promise<StorePlan | undefined> {
  if (survey === undefined) return undefined;
  // A second store that has met an objection is left out, so that the first one is still examined.
  const isLeftOut = secondStore === undefined && givenSession.options.secondStore !== undefined;
  const options = {
    ...givenSession.options,
    ...(isLeftOut && { secondStore: undefined, secondStoreCredentials: undefined }),
  };
  const session = { ...givenSession, options };
  const installedSettings = findInstalledSettings(hosts);
  const cluster = await objections.collect(() => {
    const name = chooseClusterName(session, role, hosts, givenAddress, survey);
    requireSufficientKeys(survey, role, name, hosts);
    return name;
  });
  const earlierPolicy = await readEarlierPolicy(survey, givenAddress, cluster);
  const lock = chooseObjectLockTerms(survey.locks, survey.requestedLock, earlierPolicy?.lock);
  const address = lock ? withObjectLockParameter(givenAddress, `${lock.mode}:${lock.days}d`) : givenAddress;
  const collectWithPolicy = <Result>(step: () => Result | Promise<Result>): Promise<Result | undefined> =>
    objections.collect(async () => {
      try {
        return await step();
      } catch (error) {
        return rethrowWithPolicy(session, address, error);
      }
    });

  const wasDeleteAllowed =
    survey.keys !== undefined && installedSettings?.mayDeleteFrom === survey.keys.ring.store;
  const isDeleteAllowed = role === 'retention' || (options.allowDelete ?? wasDeleteAllowed);
  const isLockEnforced = toEnforcementProbe(survey.locks);
  const extendsLocks = lock !== undefined;
  // Hosts that extend locks today must not stop doing so only because this machine cannot see the lock.
  const acceptsUnknownLock = options.allowDelete ?? (wasDeleteAllowed && !installedSettings.extendsLocks);
  if (!extendsLocks && !acceptsUnknownLock) await collectWithPolicy(() => requireKnownLock(isLockEnforced));
  return collectWithPolicy(async () => {
    const accesses = await planStoreAccess(
      { ...session, ask: objections.isEmpty ? session.ask : undefined },
      address,
      hosts,
    );
    const canDelete = await probeWhetherHostsCanDelete(address, accesses, {
      extendsLocks,
      signal: session.signal,
    });
    requireDeletePermissionForRetention(role, canDelete);
    const protection: Protection = {
      lock,
      isLockEnforced,
      isVersioned: survey.locks?.versioned ?? { answer: 'no' },
      canDelete,
      isDeleteAllowed,
      isMaintainedElsewhere:
        lacksMaintenanceKey(survey) ||
        (!isDeleteAllowed && hasOtherMaintainer(survey, cluster, installedSettings)),
    };
    return { address, survey, cluster, protection, accesses, earlierPolicy };
  });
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
  requireUsableEndpointOptions(session);
  const members = await runOnAll(session, hosts, (host) =>
    host.operations.inspectMember({
      selector: session.options.member,
      endpointVariables: chooseEndpointVariables(session, host, hosts),
    }),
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
