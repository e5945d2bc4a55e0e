/* Decides from the inspections of the hosts what is wrong, and which remedy loses least. It reads and changes nothing. */
import {
  formatBytes,
  formatCount,
  formatNameList,
  formatShellCommand,
  type Probe,
} from '@etcd-kloset/errors';
import { describeCertificateRenewal } from '../host/expired-certificates.ts';
import { type MemberState } from '../host/inspect-host.ts';
import { CONNECTION_SETTINGS_ADVICE } from '../host/member-connection.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { computeQuorumSize, formatMemberName, isSameMember } from '../host/members.ts';
import { type Diagnosis, type Finding, type RemedyStep } from './diagnosis.ts';
import { findHighestMemberRevision, hasLostData, isEmpty } from './member-revisions.ts';

interface DiagnosedHost {
  /** The ssh destination, or else the member's name. */
  readonly name: string;
  readonly member: RecoverableMember;
  readonly state: MemberState;
}

export interface ClusterFacts {
  /** The inspected hosts that have a member. Blank hosts are not among them. */
  readonly hosts: readonly DiagnosedHost[];
  /** The voters on the hosts that were not inspected. */
  readonly otherVoters: readonly { readonly name: string; readonly isRunning: Probe }[];
  /** The last good backup of this cluster, if one is known. */
  readonly backup:
    | {
        /** The revision of the snapshot. */
        readonly revision: number;
        readonly newestWrite: { readonly revision: number; readonly time: Date } | undefined;
        /** Recovers to the newest stored write. */
        readonly command: string;
      }
    | undefined;
  /** The running voters with equal data, with the largest group first, or why that is unknown. */
  readonly equalMembers?: readonly (readonly string[])[] | string | undefined;
  readonly fromMemberCommand: string;
  readonly suggestRejoin: (servingHost: string, returningHosts: readonly string[]) => string;
}

export function diagnoseCluster(facts: ClusterFacts): Diagnosis {
  const hostFaults = facts.hosts.flatMap(listHostFaults);
  // A fault of a host explains why its member is down or does not answer, but not why data is damaged.
  const isExplained = ({ problem }: Finding): boolean =>
    hostFaults.length > 0 && ['unknown', 'lost-quorum', 'broken-member'].includes(problem);
  const serving = facts.hosts.filter(
    ({ state }) => state.hasQuorum.answer === 'yes' && !hasLostData(state, facts.backup),
  );
  const findings =
    serving[0] === undefined ? [diagnoseOutage(facts)] : diagnoseServingCluster(facts, serving[0]);
  return [...hostFaults, ...findings.filter((finding) => !isExplained(finding))];
}

function listHostFaults({ name, member, state }: DiagnosedHost): Finding[] {
  const findings = state.fullDisks.map(({ folder, freeBytes }): Finding => ({
    problem: 'full-disk',
    detail: `The disk of ${folder} on ${name} is full (${formatBytes(freeBytes)} free). A restore cannot repair that.`,
    remedy: 'repair',
    steps: [
      {
        action: `On ${name}, enlarge the disk or delete other files, but none of etcd's. This lists the largest folders`,
        command: `du -xh -d 3 "$(${formatShellCommand(['stat', '-c', '%m', folder])})" | sort -h | tail`,
      },
      suggestRestart({ name, member }),
    ],
  }));
  if (state.expiredCertificates.length === 0) return findings;
  const { action, command } = describeCertificateRenewal(member);
  return [
    ...findings,
    {
      problem: 'expired-certificate',
      detail: `On ${name}, ${state.expiredCertificates.join(', and ')}. A restore cannot repair that.`,
      remedy: 'repair',
      steps: [{ action: `If the clock of ${name} is right, ${action} there`, command }],
    },
  ];
}

function diagnoseServingCluster(facts: ClusterFacts, serving: DiagnosedHost): Finding[] {
  const { hosts, backup } = facts;
  const { clusterId, members } = serving.state.cluster!;
  const apart = hosts.filter(
    ({ state }) =>
      state.hasQuorum.answer === 'yes' &&
      (state.cluster!.clusterId !== clusterId || hasLostData(state, backup)),
  );
  if (apart.some(({ state }) => !isEmpty(state))) {
    return [
      {
        problem: 'two-clusters',
        detail: `The etcd on ${formatNames(apart)} serves other data than the etcd on ${serving.name}.`,
        remedy: 'investigate',
        steps: [
          {
            action:
              'Find out which cluster the clients use, and back up both. See "Two clusters" in the disaster recovery guide',
          },
        ],
      },
    ];
  }
  const answering = members.filter(({ status }) => status !== undefined);
  const isSilent = ({ member }: DiagnosedHost): boolean =>
    !answering.some((listed) => isSameMember(listed, member));
  const broken = hosts.filter(
    (host) =>
      apart.includes(host) ||
      host.state.hasQuorum.answer === 'no' ||
      (isSilent(host) && host.state.hasQuorum.answer !== 'yes'),
  );
  const absent = members
    .filter(
      (listed) => !answering.includes(listed) && !hosts.some(({ member }) => isSameMember(listed, member)),
    )
    .map(formatMemberName);
  const findings = [...listDivergedMembers(facts, serving), ...listAlarmFindings(serving)];
  if (broken.length > 0)
    findings.push(
      describeBrokenMembers(
        facts,
        broken,
        serving.name,
        'The other members serve with a quorum, so no restore is needed.',
      ),
    );
  if (absent.length > 0) {
    findings.push({
      problem: 'absent-member',
      detail: `The cluster serves with a quorum, but gets no answer from ${formatNameList(absent)}.`,
      remedy: 'rejoin',
      steps: [
        {
          action: 'Start etcd there. If its data is damaged, replace it from the cluster',
          command: facts.suggestRejoin(serving.name, absent),
        },
      ],
    });
  }
  return findings;
}

function listDivergedMembers(
  { hosts, equalMembers = [], backup, suggestRejoin }: ClusterFacts,
  serving: DiagnosedHost,
): Finding[] {
  if (typeof equalMembers === 'string')
    return [
      describeUnknown(
        `etcd serves, but it is unknown whether its members have the same data: ${equalMembers}`,
      ),
    ];
  const [majority = [], ...otherGroups] = equalMembers.map((group) =>
    group.map((name) => hosts.find(({ member }) => member.name === name)?.name ?? name),
  );
  const diverged = otherGroups.flat();
  if (diverged.length === 0) return [];
  const detail = `The data on ${formatNameList(diverged)} differs from that on ${formatNameList(majority)}.`;
  const voters = serving.state.cluster!.members.filter(({ learner }) => !learner);
  if (majority.length < computeQuorumSize(voters.length))
    return [
      {
        problem: 'lost-data',
        detail: `${detail} No majority shows which is intact.`,
        remedy: 'snapshot',
        steps: [
          { action: 'Check the disks, and recover from a verified snapshot', command: backup?.command },
        ],
      },
    ];
  return [
    {
      problem: 'broken-member',
      detail: `${detail} The majority agrees, so no restore is needed.`,
      remedy: 'rejoin',
      steps: [
        {
          action: `Check the disk of ${formatNameList(diverged)}, and replace that data from the cluster`,
          command: suggestRejoin(majority[0]!, diverged),
        },
      ],
    },
  ];
}

/** The hosts that the member with the newest data does not list. Started on their old data, they could form a second cluster. */
function listLeftOutHosts(hosts: readonly DiagnosedHost[]): DiagnosedHost[] {
  const { data } = hosts.reduce((a, b) =>
    findHighestMemberRevision(b.state) > findHighestMemberRevision(a.state) ? b : a,
  ).state;
  const members =
    hosts.find(({ state }) => state.hasQuorum.answer === 'yes' && !isEmpty(state))?.state.cluster!.members ??
    (typeof data === 'string' ? [] : data.members);
  return members.length === 0
    ? []
    : hosts.filter(({ member }) => !members.some((listed) => isSameMember(listed, member)));
}

function warnOfStarting(leftOut: readonly DiagnosedHost[]): RemedyStep[] {
  return leftOut.length === 0
    ? []
    : [
        {
          action: `Do not start etcd on ${formatNames(leftOut)}. That data belongs to an earlier cluster, which could accept writes again`,
        },
      ];
}

function listAlarmFindings({ name, state }: DiagnosedHost): Finding[] {
  const alarms = state.cluster!.alarms?.map(({ type }) => type);
  if (alarms === undefined)
    return [
      describeUnknown(`etcd serves, but its alarms are unknown: ${state.cluster!.errors.at(-1)!.message}`),
    ];
  const etcdctl = `${state.etcdctl} --command-timeout 10m`;
  const findings: Finding[] = [];
  if (alarms.includes('NOSPACE')) {
    findings.push({
      problem: 'no-space',
      detail: 'etcd has reached its quota (alarm NOSPACE) and rejects writes. That needs no restore.',
      remedy: 'repair',
      steps: [
        {
          action: `On ${name}, discard the old versions of keys. Continue if they are already compacted`,
          command: `${etcdctl} compact --physical ${findHighestMemberRevision(state)}`,
        },
        { action: 'Defragment all members', command: `${etcdctl} defrag --cluster` },
        { action: 'Disarm the alarm', command: `${etcdctl} alarm disarm` },
        { action: "If the alarm returns, delete keys or raise etcd's --quota-backend-bytes" },
      ],
    });
  }
  if (alarms.includes('CORRUPT')) {
    findings.push({
      problem: 'corrupt-alarm',
      detail: "etcd has found that the members' data differs (alarm CORRUPT).",
      remedy: 'investigate',
      steps: [
        { action: `On ${name}, compare the members`, command: `${etcdctl} endpoint hashkv --cluster` },
        {
          action:
            'If one member differs, stop it, disarm the alarm, and replace its data with --rejoin. Otherwise recover from a verified snapshot',
        },
      ],
    });
  }
  return findings;
}

/** No inspected host is known to serve the cluster's data. */
function diagnoseOutage(facts: ClusterFacts): Finding {
  const { hosts, otherVoters } = facts;
  const usable = hosts.filter(({ state }) => hasNewestData(state, facts));
  for (const {
    name,
    state: { hasQuorum },
  } of usable) {
    if (hasQuorum.answer === 'unknown')
      return describeUnknown(`It is unknown whether the etcd on ${name} serves: ${hasQuorum.reason}`);
  }
  // A voter that has answered an inspected member shares the state of that member.
  const answering = hosts.flatMap(
    ({ state }) => state.cluster?.members.filter(({ status }) => status !== undefined) ?? [],
  );
  const running = otherVoters.filter(
    ({ name, isRunning }) => isRunning.answer === 'yes' && !answering.some((member) => member.name === name),
  );
  if (running.length >= computeQuorumSize(hosts.length + otherVoters.length)) {
    const detail = `etcd runs on ${formatNames(running)}, which is a majority, so the cluster may still serve.`;
    if (hosts.length > 0) return describeBrokenMembers(facts, hosts, running[0]!.name, detail);
    return {
      problem: 'unknown',
      detail,
      remedy: 'investigate',
      steps: [{ action: 'Name those hosts in --ssh to inspect them' }],
    };
  }
  const otherHostSteps =
    otherVoters.length === 0
      ? []
      : [
          {
            action: `The data on ${formatNames(otherVoters)} was not inspected, and may be newer. If you can, start etcd there and name all hosts in --ssh`,
          },
        ];
  const finding = usable.length === 0 ? describeLostData(facts) : describeLostQuorum(facts, usable);
  return { ...finding, steps: [...otherHostSteps, ...finding.steps] };
}

/** How long a write can be in a member's log before it is in its database, with a margin for the clocks of two hosts. */
const COMMIT_DELAY_MS = 5000;

/** Whether a recovery from this member loses no more than one from the backup. */
function hasNewestData(state: MemberState, { backup }: ClusterFacts): boolean {
  const { data, isLogIntact } = state;
  if (typeof data === 'string') return false;
  if (backup === undefined) return !isEmpty(state);
  const revision = findHighestMemberRevision(state);
  const { newestWrite } = backup;
  if (revision < backup.revision) return false;
  if (newestWrite === undefined || revision >= newestWrite.revision) return true;
  return (
    isLogIntact.answer === 'yes' &&
    Math.abs(newestWrite.time.getTime() - data.writtenAt.getTime()) < COMMIT_DELAY_MS
  );
}

function describeLostQuorum(
  { hosts, fromMemberCommand }: ClusterFacts,
  usable: readonly DiagnosedHost[],
): Finding {
  const startable = usable.filter(({ state }) => state.isLogIntact.answer !== 'no');
  if (startable.length === 0) {
    return {
      problem: 'corrupt-log',
      detail: `The write-ahead log on ${formatNames(usable)} is corrupt, but the database is intact.`,
      remedy: 'member',
      steps: [
        {
          action: 'Continue from the database, which lacks only the last writes before etcd stopped',
          command: fromMemberCommand,
        },
      ],
    };
  }
  const leftOut = listLeftOutHosts(hosts);
  const stopped = hosts
    .filter((host) => !leftOut.includes(host))
    .filter(({ state }) => state.peer.isRunning.answer === 'no' && describeDamage(state) === undefined);
  return {
    problem: 'lost-quorum',
    detail: `etcd has no quorum, but the data on ${formatNames(startable)} is intact. Nothing is lost if a majority of the members starts again.`,
    remedy: 'member',
    steps: [
      ...warnOfStarting(leftOut),
      ...stopped.map(suggestRestart),
      {
        action: "If the quorum does not return, continue from the newest member's data",
        command: fromMemberCommand,
      },
    ],
  };
}

function describeLostData({ hosts, backup }: ClusterFacts): Finding {
  const causes = hosts.map(
    ({ name, state }) =>
      ` On ${name}, ${describeDamage(state) ?? `the data ends at revision ${formatCount(findHighestMemberRevision(state))}`}.`,
  );
  return {
    problem: 'lost-data',
    detail: `No inspected host has the cluster's current data.${causes.join('')}`,
    remedy: 'snapshot',
    steps: [
      ...(hosts.length === 0 ? [] : [{ action: "Check that etcd's disk is mounted and readable" }]),
      {
        action:
          backup === undefined
            ? 'Recover from a backup of this cluster'
            : `Recover the newest stored write, at revision ${formatCount((backup.newestWrite ?? backup).revision)}`,
        command: backup?.command,
      },
    ],
  };
}

function describeBrokenMembers(
  { hosts, suggestRejoin }: ClusterFacts,
  broken: readonly DiagnosedHost[],
  servingHost: string,
  clusterDetail: string,
): Finding {
  const causes = broken.map(
    ({ name, state }) => `On ${name}, ${describeDamage(state) ?? 'etcd does not take part in the cluster'}.`,
  );
  const leftOut = listLeftOutHosts(hosts);
  const undamaged = broken
    .filter((host) => !leftOut.includes(host))
    .filter(({ state }) => describeDamage(state) === undefined && state.hasQuorum.answer !== 'yes');
  return {
    problem: 'broken-member',
    detail: [...causes, clusterDetail].join(' '),
    remedy: 'rejoin',
    steps: [
      ...warnOfStarting(leftOut),
      ...undamaged.map(suggestRestart),
      {
        action: `${undamaged.length === 0 ? 'Replace' : 'If that does not help, replace'} the data on ${formatNames(broken)} from the cluster`,
        command: suggestRejoin(
          servingHost,
          broken.map(({ name }) => name),
        ),
      },
    ],
  };
}

function describeUnknown(detail: string): Finding {
  return {
    problem: 'unknown',
    detail,
    remedy: 'investigate',
    steps: [
      {
        action: `Read the log of etcd. It may reject this client. ${CONNECTION_SETTINGS_ADVICE.slice(0, -1)}`,
      },
    ],
  };
}

function describeDamage(state: MemberState): string | undefined {
  if (typeof state.data === 'string') return state.data.replace(/\.$/, '');
  if (isEmpty(state)) return 'the database is empty';
  return state.isLogIntact.answer === 'no' ? 'the write-ahead log is corrupt' : undefined;
}

function suggestRestart({ name, member }: Pick<DiagnosedHost, 'name' | 'member'>): RemedyStep {
  return {
    action: `On ${name}, start etcd again, and read its log if it fails`,
    command: `systemctl restart --no-block ${member.unit ?? 'kubelet'}`,
  };
}

function formatNames(hosts: readonly { readonly name: string }[]): string {
  return formatNameList(hosts.map(({ name }) => name));
}
