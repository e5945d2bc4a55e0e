/* Decides from the inspections of the hosts what is wrong, and which remedy loses least. It reads and changes nothing. */
import { formatCount, formatNameList } from '@etcd-kloset/errors';
import { type MemberState } from '../host/inspect-host.ts';
import { computeQuorumSize, formatMemberName, isSameMember } from '../host/members.ts';
import { listAlarmFindings } from './alarm-findings.ts';
import { type ClusterFacts, type DiagnosedHost } from './cluster-facts.ts';
import { describeUnknown, type Diagnosis, type Finding, type RemedyStep } from './diagnosis.ts';
import { hasHostFault, listHostFaults, suggestRestart } from './host-faults.ts';
import { findHighestMemberRevision, hasLostData, isEmpty } from './member-revisions.ts';

export function diagnoseCluster(facts: ClusterFacts): Diagnosis {
  const serving = facts.hosts.find(
    ({ state }) => state.hasQuorum.answer === 'yes' && !hasLostData(state, facts.backup),
  );
  const findings = [
    ...facts.hosts.flatMap((host) => listHostFaults(host, serving)),
    ...(serving === undefined ? diagnoseOutage(facts) : diagnoseServingCluster(facts, serving)),
  ];
  // The other remedies would restart, copy or restore what the intruder may have changed.
  if (facts.intrusion !== undefined)
    return [facts.intrusion, ...findings.map((finding) => ({ ...finding, steps: [] }))];
  return findings.map((finding) =>
    facts.isAsOf && ['member', 'rejoin'].includes(finding.remedy)
      ? { ...finding, steps: finding.steps.filter(({ command }) => command === undefined) }
      : finding,
  );
}

/** A fault of a host explains why its own member is down or does not answer, but not why its data is damaged. */
function isExplained(host: DiagnosedHost): boolean {
  return hasHostFault(host) && describeDamage(host.state) === undefined;
}

function diagnoseServingCluster(facts: ClusterFacts, serving: DiagnosedHost): Finding[] {
  const { hosts, blankVoters, backup } = facts;
  // etcd keeps answering for some seconds after its data directory is deleted, so a quorum does not prove that the data exists.
  const unreadable = hosts.filter(
    ({ state }) => state.hasQuorum.answer === 'yes' && typeof state.data === 'string',
  );
  if (unreadable.length > 0) return [describeServingWithoutData(unreadable)];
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
      (!isExplained(host) &&
        (host.state.hasQuorum.answer === 'no' || (isSilent(host) && host.state.hasQuorum.answer !== 'yes'))),
  );
  const absent = members
    .filter(
      (listed) => !answering.includes(listed) && !hosts.some(({ member }) => isSameMember(listed, member)),
    )
    .map(formatMemberName)
    .filter((name) => !blankVoters.includes(name));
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
  if (blankVoters.length > 0)
    findings.push({
      problem: 'broken-member',
      detail: `${describeBlankVoters(facts)} The other members serve with a quorum, so no restore is needed.`,
      remedy: 'rejoin',
      steps: [
        {
          action: `Remove ${formatNameList(blankVoters)} with \`etcdctl member remove\`. Then add each blank host as a new member${serving.member.kind === 'kubeadm' ? ', with `kubeadm join --control-plane`' : ''}`,
        },
      ],
    });
  if (absent.length > 0) {
    const rejoinStep = {
      action: 'Start etcd there. If its data is damaged, replace it from the cluster',
      command: facts.suggestRejoin(serving.name, absent),
    };
    findings.push({
      problem: 'absent-member',
      detail: `The cluster serves with a quorum, but gets no answer from ${formatNameList(absent)}.`,
      remedy: 'rejoin',
      steps: [facts.isAsOf ? keepOff(absent) : rejoinStep],
    });
  }
  return findings;
}

function describeServingWithoutData(hosts: readonly DiagnosedHost[]): Finding {
  const causes = hosts.map(({ name, state }) => ` On ${name}, ${describeDamage(state)!}.`);
  return {
    problem: 'unknown',
    detail: `etcd answers on ${formatNames(hosts)}, but its data cannot be read, so it may be about to stop.${causes.join('')}`,
    remedy: 'investigate',
    steps: [
      { action: 'Take a backup while etcd still answers' },
      { action: "Check that etcd's disk is mounted and readable, and run this command again" },
    ],
  };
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

/** No inspected host is known to serve the cluster's data. */
function diagnoseOutage(facts: ClusterFacts): Finding[] {
  const { hosts, otherVoters } = facts;
  const usable = hosts.filter(({ state }) => hasNewestData(state, facts));
  for (const {
    name,
    state: { hasQuorum },
  } of usable.filter((host) => !isExplained(host))) {
    if (hasQuorum.answer === 'unknown')
      return [describeUnknown(`It is unknown whether the etcd on ${name} serves: ${hasQuorum.reason}`)];
  }
  const isOutageExplained =
    usable.some(isExplained) &&
    facts.blankVoters.length === 0 &&
    hosts.every(
      (host) => isExplained(host) || (usable.includes(host) && host.state.peer.isRunning.answer === 'yes'),
    );
  if (isOutageExplained && usable.some(({ state }) => state.isLogIntact.answer !== 'no')) return [];
  // A voter that has answered an inspected member shares the state of that member.
  const answering = hosts.flatMap(
    ({ state }) => state.cluster?.members.filter(({ status }) => status !== undefined) ?? [],
  );
  const running = otherVoters.filter(
    ({ name, isRunning }) => isRunning.answer === 'yes' && !answering.some((member) => member.name === name),
  );
  if (running.length >= computeQuorumSize(countVoters(facts))) {
    const detail = `etcd runs on ${formatNames(running)}, which is a majority, so the cluster may still serve.`;
    if (hosts.length > 0 && !facts.isAsOf)
      return [describeBrokenMembers(facts, hosts, running[0]!.name, detail)];
    const step = facts.isAsOf
      ? keepOff(running.map(({ name }) => name))
      : { action: 'Name those hosts in --ssh to inspect them' };
    return [{ problem: 'unknown', detail, remedy: 'investigate', steps: [step] }];
  }
  const otherHostSteps =
    otherVoters.length === 0
      ? []
      : [
          facts.isAsOf
            ? keepOff(otherVoters.map(({ name }) => name))
            : {
                action: `The data on ${formatNames(otherVoters)} was not inspected, and may be newer. If you can, start etcd there and name all hosts in --ssh`,
              },
        ];
  const finding = usable.length === 0 ? describeLostData(facts) : describeLostQuorum(facts, usable);
  return [{ ...finding, steps: [...otherHostSteps, ...finding.steps] }];
}

function countVoters({ hosts, blankVoters, otherVoters }: ClusterFacts): number {
  return hosts.length + blankVoters.length + otherVoters.length;
}

function describeBlankVoters({ blankVoters }: ClusterFacts): string {
  return blankVoters.length === 1
    ? `${blankVoters[0]!} has lost its data: its host is blank.`
    : `${formatNameList(blankVoters)} have lost their data: their hosts are blank.`;
}

function keepOff(names: readonly string[]): RemedyStep {
  return { action: `Power off ${formatNameList(names)}, and keep that data out of the recovery` };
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
    newestWrite.time !== undefined &&
    Math.abs(newestWrite.time.getTime() - data.writtenAt.getTime()) < COMMIT_DELAY_MS
  );
}

function describeLostQuorum(facts: ClusterFacts, usable: readonly DiagnosedHost[]): Finding {
  const { hosts, blankVoters, otherVoters, fromMemberCommand } = facts;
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
    .filter(({ state }) => state.peer.isRunning.answer === 'no' && describeDamage(state) === undefined)
    .filter((host) => !hasHostFault(host));
  const damage = hosts.flatMap(({ name, state }) => {
    const cause = describeDamage(state);
    return cause === undefined ? [] : ` On ${name}, ${cause}.`;
  });
  const canQuorumReturn =
    hosts.length + otherVoters.length - damage.length >= computeQuorumSize(countVoters(facts));
  if (blankVoters.length > 0) damage.push(` ${describeBlankVoters(facts)}`);
  return {
    problem: 'lost-quorum',
    detail: `etcd has no quorum, but the data on ${formatNames(startable)} is intact.${damage.join('')} ${
      canQuorumReturn
        ? 'Nothing is lost if a majority of the members starts again.'
        : 'Too few members are intact for the quorum to return.'
    }`,
    remedy: 'member',
    steps: [
      ...warnOfStarting(leftOut),
      ...(canQuorumReturn ? stopped.map(suggestRestart) : []),
      {
        action: `${canQuorumReturn ? 'If the quorum does not return, continue' : 'Continue'} from the newest member's data`,
        command: fromMemberCommand,
      },
    ],
  };
}

function describeLostData(facts: ClusterFacts): Finding {
  const { hosts, blankVoters, backup } = facts;
  const hostsByCause = Map.groupBy(
    hosts,
    ({ state }) =>
      describeDamage(state) ?? `the data ends at revision ${formatCount(findHighestMemberRevision(state))}`,
  );
  const causes = Array.from(hostsByCause, ([cause, group]) => ` On ${formatNames(group)}, ${cause}.`);
  if (blankVoters.length > 0) causes.push(` ${describeBlankVoters(facts)}`);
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
    .filter(({ state }) => describeDamage(state) === undefined && state.hasQuorum.answer !== 'yes')
    .filter((host) => !hasHostFault(host));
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

function describeDamage(state: MemberState): string | undefined {
  if (typeof state.data === 'string') return state.data.replace(/\.$/, '');
  if (isEmpty(state)) return 'the database is empty';
  return state.isLogIntact.answer === 'no' ? 'the write-ahead log is corrupt' : undefined;
}

function formatNames(hosts: readonly { readonly name: string }[]): string {
  return formatNameList(hosts.map(({ name }) => name));
}
