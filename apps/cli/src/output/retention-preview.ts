import { type Cluster, ignoreObjectError } from '@etcd-kloset/kloset';
import { formatRetentionPreview, previewRetention, type RetentionPreview } from '@etcd-kloset/retention';
import { type Report } from './report.ts';

/** Formats a preview as the indented part of a plan. */
export function formatPreview(preview: RetentionPreview): string {
  return formatRetentionPreview(preview)
    .map((line) => `  ${line}`)
    .join('\n');
}

/**
 * Prints the preview of a command that asks no question, if the command costs more than the snapshots that it forgets by name.
 * The command must also work if its credentials cannot read the change log.
 */
export async function noteFurtherRemovals(
  report: Pick<Report, 'note'>,
  cluster: Cluster,
  recordDecision: Parameters<typeof previewRetention>[1],
  namedIds: readonly string[] = [],
): Promise<void> {
  const preview = await ignoreObjectError(previewRetention(cluster, recordDecision));
  if (preview === undefined) return;
  const { removedIds, releasedIds, earliestPointInTime } = preview;
  if (
    [...removedIds, ...releasedIds].some((id) => !namedIds.includes(id)) ||
    earliestPointInTime.before !== earliestPointInTime.after
  )
    for (const line of formatRetentionPreview(preview)) report.note(line);
}
