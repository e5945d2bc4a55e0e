/* Inspects the hosts, compares them with the store, and decides everything about a new recovery. No host's etcd is touched. */
import { hash } from 'node:crypto';
import { UsageError } from '@etcd-kloset/errors';
import { type OpenedSnapshot, isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { formatInitialCluster, type InitialCluster } from '@etcd-kloset/restore';
import { type RevisionBumpChoices, type RestorePlan, type LeaseChoices } from '@etcd-kloset/restore-plan';
import { type Diagnosis, type Finding } from '../diagnosis/diagnosis.ts';
import { findHighestMemberRevision, hasLostData, isEmpty } from '../diagnosis/member-revisions.ts';
import { findHighestRevisionInJournal, createSharedJournalFields } from '../host/journal.ts';
import { createRecoveryPlan, type PlanChoices, type RecoveryPlan, serializePlan } from '../recovery-plan.ts';
import { type AttachedFiles } from './attached-files.ts';
import {
  chooseNewMembers,
  findOldMembers,
  buildInitialClusterFromHosts,
  type OldMembers,
  requireMemberInPlan,
  mergeOldMembers,
} from './choose-members.ts';
import {
  chooseRecoverySource,
  describeRecoveryFromMember,
  describeRestorePointAndLoss,
  listMemberAlarmAndAuthWarnings,
  type RecoverySource,
} from './choose-source.ts';
import { requireSourceMember } from './choose-source-member.ts';
import { describePause, describeResume } from './cluster-api.ts';
import {
  suggestRecoveryFromMember,
  suggestRecoverForSameHosts,
  suggestRecoverCommandForPoint,
} from './commands.ts';
import {
  findLastBackup,
  type LastBackup,
  reportDiagnosis,
  requireConsentToNeedlessRecovery,
  suggestRecoveryOfLastBackup,
} from './diagnose-hosts.ts';
import { isKubernetesHost, type Hosts, requireConsentToExcludeHosts } from './hosts.ts';
import { chooseHostWithNewestData, formatHosts, inspectMembers, type MemberHost } from './inspect-members.ts';
import { readKubernetesData } from './kubernetes-data.ts';
import { planMemberLeases } from './leases.ts';
import { describeMissingMembers } from './missing-members.ts';
import {
  isBackupOfAnotherCluster,
  requireConsentToOtherCluster,
  requireHostsOfOneCluster,
} from './other-cluster.ts';
import {
  checkHostsAndCreateParticipants,
  requireAllHostsOrConsent,
  requireTemporarySpace,
} from './plan-participants.ts';
import { type Recovery } from './recovery-phases.ts';
import {
  getFixedChoices,
  isRestorePointNamed,
  type OpenedPoint,
  planRestoreForRecovery,
} from './restore-point.ts';
import { type Session } from './session.ts';
import { planTemporaryStore } from './temporary-store.ts';
import { compareKubernetesVersions } from './upgrade-rollback.ts';
import { requireConsentToDropV2Keys } from './v2-consent.ts';

/** What the operator has asked a new recovery to restore. */
export interface RequestedSource {
  /** Undefined with `--from-member`. */
  readonly point: OpenedPoint | undefined;
  /** The snapshot of `point`. With `--from-member` it is only compared with the members, and may not exist. */
  readonly snapshot: OpenedSnapshot | undefined;
  readonly attachedFiles: AttachedFiles;
  /** The plan of `--recovery-plan`. */
  readonly givenPlan: RecoveryPlan | undefined;
  /** The finding for an open intrusion alarm. */
  readonly intrusion: Finding | undefined;
}

export async function planRecovery(
  session: Session,
  connectedHosts: Hosts,
  request: RequestedSource,
): Promise<Recovery> {
  const { report, isLocal } = session;
  const { snapshot, givenPlan, attachedFiles } = request;
  const { unreachable } = connectedHosts;
  const backup =
    givenPlan === undefined && snapshot !== undefined
      ? await findLastBackup(session, snapshot.summary.cluster)
      : undefined;
  const hosts = await inspectMembers(session, connectedHosts.hosts, snapshot, attachedFiles);
  const isOtherCluster =
    snapshot !== undefined && (await isBackupOfAnotherCluster(session, hosts, snapshot, attachedFiles));
  // Another cluster's snapshot says nothing about the members or the lost data of the cluster that is being recovered.
  const sameClusterSnapshot = isOtherCluster ? undefined : snapshot;
  if (sameClusterSnapshot !== undefined)
    await requireHostsOfOneCluster(session, hosts, sameClusterSnapshot, attachedFiles);
  const hostWithNewestData = chooseHostWithNewestData(hosts, sameClusterSnapshot?.summary);
  report.explain(formatHosts(session, hosts, snapshot?.summary, isOtherCluster));
  const isDataLost = hasLostData(hostWithNewestData.state, sameClusterSnapshot?.summary);
  listHostRemarks(session, connectedHosts, hostWithNewestData, isDataLost).forEach(report.explain);
  const otherClusterWarnings = isOtherCluster ? [requireConsentToOtherCluster(session, snapshot)] : [];

  const oldMembersByHost = await Promise.all(
    hosts.map(({ state, journal }) => findOldMembers(state, sameClusterSnapshot, journal)),
  );
  const oldMembers = mergeOldMembers(
    oldMembersByHost[hosts.indexOf(hostWithNewestData)]!,
    oldMembersByHost,
    hosts.flatMap(({ journal }) => journal ?? []),
  );
  const missingMembers =
    isLocal || session.options.dropOtherMembers === true
      ? undefined
      : describeMissingMembers(session, oldMembers.latestMembership, hosts);
  if (missingMembers !== undefined) report.explain(missingMembers);
  // With `--recovery-plan`, the first host has made the diagnosis, and the cluster is in the middle of its recovery.
  const diagnosis =
    givenPlan === undefined
      ? await reportDiagnosis(
          session,
          hosts.filter(({ newHost }) => newHost === undefined),
          {
            prober: hosts[0]!,
            blankHosts: hosts.flatMap(({ newHost, member }) => (newHost === undefined ? [] : member)),
            intrusion: request.intrusion,
            members: oldMembers.latestMembership,
            backup: isOtherCluster ? undefined : backup,
            cluster: snapshot?.summary.cluster ?? session.options.cluster,
          },
        )
      : undefined;
  const restoreChoices = collectRestoreChoices(session, hosts, givenPlan);
  const candidateRestorePlan =
    request.point && (await planRestoreForRecovery(session, request.point, restoreChoices));
  const recoverySourceKind = await chooseSource(
    session,
    hostWithNewestData,
    candidateRestorePlan,
    sameClusterSnapshot,
    oldMembers,
    diagnosis,
    backup,
  );
  const diagnosisWarnings = requireConsentToNeedlessRecovery(session, diagnosis ?? [], recoverySourceKind);
  const restorePlan = recoverySourceKind === 'snapshot' ? candidateRestorePlan : undefined;
  const v2Warnings = givenPlan === undefined ? await requireConsentToDropV2Keys(session, hosts) : [];
  const isKubernetes =
    hosts.some(isKubernetesHost) || (snapshot !== undefined && isKubernetesSnapshot(snapshot.summary));
  const memberLeases =
    restorePlan === undefined ? await planMemberLeases(session, hostWithNewestData, isKubernetes) : undefined;

  const recoveryPlanChoices = {
    ...collectPlanChoices(session, snapshot, restorePlan),
    highestRevision:
      (restorePlan ?? candidateRestorePlan)?.highestRevision ?? restoreChoices.seenRevision ?? 0,
    isOtherCluster,
    isKubernetes,
    dropsV2Keys: v2Warnings.length > 0,
    leaseAgeSeconds: memberLeases?.leaseAgeSeconds,
  };
  const temporaryStore =
    recoverySourceKind === 'member'
      ? await planTemporaryStore(session, recoveryPlanChoices.cluster)
      : undefined;
  const allMembers =
    givenPlan?.members ?? chooseMembers(session, hosts, recoverySourceKind, oldMembers, recoveryPlanChoices);
  const mustRecoverAlone = isLocal && temporaryStore !== undefined && allMembers.size > 1;
  const members = mustRecoverAlone
    ? keepOnlyMember(session, allMembers, hostWithNewestData.member.name)
    : allMembers;
  if (isLocal) requireMemberInPlan(members, hostWithNewestData.member, report.warn);
  const recoveryPlan =
    givenPlan ??
    (restorePlan &&
      createRecoveryPlan(
        { ...restorePlan, summary: restorePlan.snapshot.summary },
        hostWithNewestData.member.name,
        recoveryPlanChoices,
        members,
      ));
  const describedSnapshot = restorePlan?.snapshot ?? sameClusterSnapshot;
  const kubernetesData =
    isKubernetes && describedSnapshot !== undefined
      ? await readKubernetesData(describedSnapshot, session.signal)
      : undefined;
  // The Nodes of another cluster's backup name a Cluster that does not manage these hosts.
  const clusterApi = isOtherCluster ? [] : (kubernetesData?.clusterApi ?? []);
  const versionFindings =
    restorePlan &&
    (await compareKubernetesVersions(
      session,
      hosts,
      restorePlan.snapshot,
      kubernetesData?.version,
      attachedFiles,
      suggestRecoverCommandForPoint(
        session,
        { snapshot: restorePlan.snapshot.summary.id, revision: restorePlan.revision },
        { restoreManifests: true },
      ),
    ));
  const participants = await checkHostsAndCreateParticipants(session, hosts, restorePlan, attachedFiles, {
    ...createSharedJournalFields({
      way: recoverySourceKind,
      choices: { ...recoveryPlanChoices, ...(mustRecoverAlone && { alone: true }) },
      members: formatInitialCluster(members),
      oldMembers: oldMembers.all,
      // The store's address can contain credentials, so other machines do not get it.
      storeWords: isLocal ? listStoreCliArguments(session) : [],
    }),
    ...(recoveryPlan && { plan: serializePlan(recoveryPlan) }),
    nextSteps: [...(versionFindings?.next ?? []), ...clusterApi.map(describeResume)],
  });
  if (!isLocal) await requireAllHostsOrConsent(session, participants, oldMembers, members, unreachable);
  if (recoverySourceKind === 'member') {
    const states = hosts.map(({ state }) => state);
    await requireTemporarySpace(session, hostWithNewestData, temporaryStore !== undefined);
    // The database of a member that takes writes cannot be hashed reliably, and the diagnosis has compared those members.
    if (
      states.every(({ hasQuorum }) => hasQuorum.answer === 'no') ||
      diagnosis?.some(({ problem }) => problem === 'lost-data') === true
    )
      await requireSourceMember(session, participants, states);
  }

  return {
    participants,
    unreachable,
    attachedFiles,
    point: restorePlan,
    temporaryStore,
    isResumed: false,
    kubernetes: { version: kubernetesData?.version, clusterApi },
    diagnosis,
    lastMembers: oldMembers.latestMembership,
    warnings: [
      ...(restorePlan?.warnings ?? listMemberAlarmAndAuthWarnings(hostWithNewestData.state)),
      ...(versionFindings?.warnings ?? []),
      ...otherClusterWarnings,
      ...diagnosisWarnings,
      ...listLostAuthenticationWarnings(hosts, restorePlan),
      ...v2Warnings,
      ...(memberLeases?.warnings ?? []),
    ],
    lines: [
      restorePlan === undefined
        ? `The data of ${hostWithNewestData.member.name}: ${describeRecoveryFromMember(hostWithNewestData.state, isDataLost)}`
        : `Restore point: ${describeRestorePointAndLoss(hostWithNewestData.state, restorePlan)}`,
      ...(mustRecoverAlone ? [ONLY_OVER_SSH] : []),
      ...(memberLeases?.lines ?? []),
      ...(versionFindings?.lines ?? []),
      ...clusterApi.flatMap(describePause),
    ],
  };
}

function listLostAuthenticationWarnings(
  hosts: readonly MemberHost[],
  point: RestorePlan | undefined,
): string[] {
  const usesAuthentication = hosts.some(
    ({ state: { data, etcdctl } }) =>
      etcdctl.includes(' --user ') || (typeof data !== 'string' && data.state.authEnabled),
  );
  return usesAuthentication && point?.baseState.authEnabled === false
    ? [
        "the hosts use etcd's authentication, but the snapshot has it disabled. Any client can read all keys until you create the users and run `etcdctl auth enable` again",
      ]
    : [];
}

function listHostRemarks(
  session: Session,
  { hosts, unreachable }: Hosts,
  { name, state, journal }: MemberHost,
  isDataLost: boolean,
): string[] {
  return [
    ...unreachable.map((host) => `Cannot reach ${host.name}: ${host.reason}`),
    ...(hosts.length > 1 && typeof state.data !== 'string' && !isEmpty(state) && !isDataLost
      ? [`The member on ${name} has the newest data.`]
      : []),
    ...(session.isLocal && journal?.state === 'done'
      ? [
          `This host was already recovered at ${journal.startedAt}. This command creates another new cluster. To revert that recovery instead, run \`${suggestRecoverForSameHosts(session, { undo: true })}\`.`,
        ]
      : []),
  ];
}

function collectRestoreChoices(
  { options }: Session,
  hosts: readonly MemberHost[],
  givenPlan: RecoveryPlan | undefined,
): RevisionBumpChoices & LeaseChoices {
  const revisions = hosts.flatMap(({ state: { data, cluster }, journal }) => [
    // With `--recovery-plan`, members that are already recovered report the plan's new revision, so only this host's
    // own history counts.
    findHighestMemberRevision({ data, cluster: givenPlan === undefined ? cluster : undefined }),
    findHighestRevisionInJournal(journal),
  ]);
  return {
    seenRevision: Math.max(...revisions),
    bumpRevision: options.bumpRevision,
    ...(givenPlan && getFixedChoices(givenPlan)),
  };
}

function chooseSource(
  session: Session,
  { state, member }: MemberHost,
  point: RestorePlan | undefined,
  snapshot: OpenedSnapshot | undefined,
  { latestMembership }: OldMembers,
  diagnosis: Diagnosis | undefined,
  backup: LastBackup | undefined,
): Promise<RecoverySource> {
  const { options, report, ask, isLocal } = session;
  if (diagnosis === undefined) return Promise.resolve('snapshot');
  const respondingMemberNames =
    state.cluster?.members.flatMap(({ name, status }) => (status === undefined ? [] : [name])) ?? [];
  const unresponsiveVoterNames = latestMembership
    .filter(({ learner, name }) => !learner && ![...respondingMemberNames, member.name, ''].includes(name))
    .map(({ name }) => name);
  return chooseRecoverySource({
    requestedSource:
      point === undefined
        ? 'member'
        : isRestorePointNamed(session) || session.storeOptions.asOf !== undefined
          ? 'snapshot'
          : undefined,
    diagnosis,
    state,
    point,
    summary: snapshot?.summary,
    silentMembers: isLocal && options.dropOtherMembers !== true ? unresponsiveVoterNames.sort() : [],
    commands: {
      member: suggestRecoveryFromMember(session, point?.snapshot.summary.cluster),
      snapshot:
        backup === undefined
          ? ''
          : suggestRecoveryOfLastBackup(session, backup, state.cluster?.quorum === true),
    },
    ask: options.yes === true ? undefined : ask,
    explain: report.explain,
    isJson: options.json,
  });
}

function collectPlanChoices(
  { options, requireStore }: Session,
  snapshot: OpenedSnapshot | undefined,
  point: RestorePlan | undefined,
): PlanChoices {
  const { store, ring } = requireStore();
  const cluster = snapshot?.summary.cluster ?? options.cluster ?? ring.clusterOnly?.name;
  if (cluster === undefined)
    throw new UsageError('--from-member needs the name of the cluster in the store.', 'Give --cluster NAME.');
  return {
    store: store.id,
    asOf: store.storage.asOf?.toISOString(),
    storeAddressSha256: options.store && hash('sha256', options.store),
    cluster,
    initialCluster: options.initialCluster,
    alone: options.dropOtherMembers === true,
    keepsLeases: options.keepLeases === true,
    restoresManifests: point !== undefined && options.restoreManifests === true,
    apiServers: options.apiServers,
    revision: point?.revision,
    bumpRevision: options.bumpRevision,
    request: point && {
      reference: options.reference ?? 'latest',
      revision: options.revision,
      time: options.timeText,
    },
  };
}

function chooseMembers(
  session: Session,
  hosts: readonly MemberHost[],
  source: RecoverySource,
  { inDatabase: membersInDatabase, latestMembership }: OldMembers,
  choices: PlanChoices,
): InitialCluster {
  if (!session.isLocal) return buildInitialClusterFromHosts(hosts);
  return chooseNewMembers(
    source === 'member' ? [membersInDatabase, latestMembership] : [latestMembership, membersInDatabase],
    hosts[0]!.member,
    choices,
  );
}

const ONLY_OVER_SSH =
  "Other hosts can get the member's data only with --ssh, because the store does not take it.";

/** The other hosts could not continue a recovery whose snapshot is in a temporary store. */
function keepOnlyMember(session: Session, members: InitialCluster, name: string): InitialCluster {
  if (session.options.initialCluster !== undefined)
    throw new UsageError(ONLY_OVER_SSH, 'Name the hosts in --ssh instead of --initial-cluster.');
  requireConsentToExcludeHosts(
    session,
    [...members.keys()].filter((each) => each !== name),
  );
  return new Map([...members].filter(([each]) => each === name));
}

function listStoreCliArguments({
  storeOptions: { store = 'STORE', api, apiKeyFile, asOf, keyFile, passphraseFile },
}: Session): string[] {
  return [
    ...(api === undefined ? ['--store', store] : ['--api', api]),
    ...(apiKeyFile === undefined ? [] : ['--api-key-file', apiKeyFile]),
    ...(asOf === undefined ? [] : ['--as-of', asOf]),
    ...keyFile.flatMap((file) => ['--key-file', file]),
    ...passphraseFile.flatMap((file) => ['--passphrase-file', file]),
  ];
}
