import { type SnapshotSummary } from '../format/snapshot-summary.ts';

interface WithAttachments {
  readonly attachments: readonly Pick<SnapshotSummary['attachments'][number], 'name' | 'wholePath'>[];
}

/**
 * The groups of files that replacing lost hosts needs, with a file that identifies each. If etcd runs on hosts of its
 * own, the groups are attached to different snapshots. Often only one etcd host has the key of etcd's authority.
 */
const PARTS = {
  'control-plane':
    /^etc\/kubernetes\/((pki|ssl)\/(ca|sa)\.key$|static-pod-resources\/)|\/kube-apiserver[^/]*$|\/server\/token$/,
  etcd: /\/manifests\/etcd[^/]*$|\/systemd\/system\/(?!kubelet|k3s|rke2)[^/]+\.service$/,
  'etcd-ca': /\/etcd\/(.+\/)?[^/]*ca(\.key|-key\.pem)$/,
} as const;

export type HostFilePart = keyof typeof PARTS;

const PART_NAMES = Object.keys(PARTS) as readonly HostFilePart[];

export function hasHostFilePart({ attachments }: WithAttachments, part: HostFilePart): boolean {
  return attachments.some(({ name, wholePath }) => wholePath === true && PARTS[part].test(name));
}

export function listHostFileParts(summary: WithAttachments): HostFilePart[] {
  return PART_NAMES.filter((part) => hasHostFilePart(summary, part));
}

/**
 * Whether a preset attached the files of a control-plane host, such as its certificate authorities. A lost host cannot
 * be replaced without them.
 */
export function hasHostFiles(summary: WithAttachments): boolean {
  return hasHostFilePart(summary, 'control-plane');
}

/** Selects the newest snapshot that has each part. @param summaries the oldest first */
export function selectSnapshotsForHostFiles(summaries: readonly SnapshotSummary[]): SnapshotSummary[] {
  return PART_NAMES.flatMap((part) => summaries.findLast((each) => hasHostFilePart(each, part)) ?? []);
}
