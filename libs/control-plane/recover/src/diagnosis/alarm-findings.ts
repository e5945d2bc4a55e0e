/* The remedies for etcd's own alarms. */
import { formatShellCommand } from '@etcd-kloset/errors';
import { isSameMember } from '../host/members.ts';
import { type DiagnosedHost } from './cluster-facts.ts';
import { describeUnknown, type Finding } from './diagnosis.ts';
import { findHighestMemberRevision } from './member-revisions.ts';
import { isNeededForQuorum } from './quorum-cost.ts';

export function listAlarmFindings(serving: DiagnosedHost): Finding[] {
  const { name, member, state } = serving;
  const alarms = state.cluster!.alarms?.map(({ type }) => type);
  if (alarms === undefined)
    return [
      describeUnknown(`etcd serves, but its alarms are unknown: ${state.cluster!.errors.at(-1)!.message}`),
    ];
  const etcdctl = `${state.etcdctl} --command-timeout 10m`;
  // `--cluster` would wait for each silent member until the timeout, and then fail.
  const { members } = state.cluster!;
  const answering = members.filter(({ status }) => status !== undefined);
  const otherUrls = answering.flatMap((each) =>
    isSameMember(each, member) ? [] : (each.clientUrls[0] ?? []),
  );
  const [scope, scopeOptions] =
    answering.length === members.length
      ? ['all members', ['--cluster']]
      : ['the members that answer', otherUrls.length === 0 ? [] : ['--endpoints', otherUrls.join(',')]];
  const onMembers = (...words: string[]): string =>
    `${etcdctl} ${formatShellCommand([...words, ...scopeOptions])}`;
  const quorumWarning = isNeededForQuorum(member, serving) ? '. That costs the quorum while it runs' : '';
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
        { action: `Defragment ${scope}${quorumWarning}`, command: onMembers('defrag') },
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
        { action: `On ${name}, compare the members`, command: onMembers('endpoint', 'hashkv') },
        {
          action: `If one member differs, stop it${quorumWarning && ', which costs the quorum'}, disarm the alarm, and replace its data with --rejoin. Otherwise recover from a verified snapshot`,
        },
      ],
    });
  }
  return findings;
}
