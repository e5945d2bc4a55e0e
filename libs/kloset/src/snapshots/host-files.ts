import { type SnapshotSummary } from '../format/snapshot-summary.ts';

/**
 * Whether a preset attached the files of a control-plane host, such as its certificate authorities. A lost host cannot
 * be replaced without them.
 */
export function hasHostFiles({ attachments }: Pick<SnapshotSummary, 'attachments'>): boolean {
  return attachments.some(({ wholePath: isHostFile }) => isHostFile === true);
}
