/* The faults of a host that no restore can repair. */
import path from 'node:path';
import { formatBytes, formatShellCommand } from '@etcd-kloset/errors';
import { describeCertificateRenewal } from '../host/expired-certificates.ts';
import { type DiagnosedHost } from './cluster-facts.ts';
import { type Finding, type RemedyStep } from './diagnosis.ts';
import { isNeededForQuorum } from './quorum-cost.ts';

export function hasHostFault({ state }: DiagnosedHost): boolean {
  return state.fullDisks.length > 0 || state.expiredCertificates.length > 0;
}

/** @param serving a host whose member serves with a quorum */
export function listHostFaults(
  { name, member, state }: DiagnosedHost,
  serving: DiagnosedHost | undefined,
): Finding[] {
  const quorumWarnings =
    serving !== undefined && state.peer.isRunning.answer !== 'no' && isNeededForQuorum(member, serving)
      ? [
          {
            action: `The next step costs the quorum until etcd on ${name} runs again, because ${serving.state.cluster!.members.length === 1 ? 'it is the only member' : 'too few other members answer. If you can, repair those first'}`,
          },
        ]
      : [];
  const findings = state.fullDisks.map(({ folder, freeBytes }): Finding => ({
    problem: 'full-disk',
    detail: `The disk of ${folder} on ${name} is full (${formatBytes(freeBytes)} free). A restore cannot repair that.`,
    remedy: 'repair',
    steps: [
      {
        action: `On ${name}, enlarge the disk or delete other files, but none of etcd's. This lists the largest folders`,
        command: `du -xh -d 3 "$(${formatShellCommand(['stat', '-c', '%m', folder])})" | sort -h | tail`,
      },
      ...quorumWarnings,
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
      steps: [...quorumWarnings, { action: `If the clock of ${name} is right, ${action} there`, command }],
    },
  ];
}

export function suggestRestart({ name, member }: Pick<DiagnosedHost, 'name' | 'member'>): RemedyStep {
  const { manifests, manifestFolder, unit } = member;
  const moved =
    unit !== undefined || manifestFolder === undefined
      ? []
      : manifests.filter((file) => path.relative(manifestFolder, path.dirname(file)) !== '');
  return {
    action: `On ${name}, start etcd again, and read its log if it fails`,
    command:
      moved.length === 0
        ? `systemctl restart --no-block ${unit ?? 'kubelet'}`
        : formatShellCommand(['mv', ...moved, manifestFolder!]),
  };
}
