import { type TimedStage } from '@etcd-kloset/snapshot-io';
import { listEncryptionKeyNotes } from '@etcd-kloset/restore';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { toSnapshotDocument } from '../output/snapshot-json.ts';
import { type Report } from '../output/report.ts';
import { formatBackupOrImportResult, formatSnapshotTitle } from '../output/snapshot-text.ts';
import { UsageError } from '../usage-error.ts';

/** Records how long each stage took, in milliseconds. The stages overlap. */
export interface StageClock {
  readonly stages: Partial<Record<TimedStage, number>>;
  readonly stageDone: (stage: TimedStage, milliseconds: number) => void;
}

export function createStageTimer(): StageClock {
  const durationMsByStage: Partial<Record<TimedStage, number>> = {};
  return {
    stages: durationMsByStage,
    stageDone(stage, milliseconds) {
      durationMsByStage[stage] = Math.round(milliseconds);
    },
  };
}

/** Prints the snapshot that a backup has stored. */
export function reportBackupResult(
  summary: SnapshotSummary,
  report: Report,
  { stages: durationMsByStage }: StageClock,
): void {
  printEncryptionKeyNotes(summary, report);
  report.answer(
    { ...toSnapshotDocument(summary), stages: durationMsByStage },
    () => formatBackupOrImportResult(summary),
    () => formatSnapshotTitle(summary),
  );
}

/** @throws UsageError if `--attach-root` is given without `--attach-preset` */
export function requirePresetForAttachRoot(options: {
  readonly attachPreset: string | undefined;
  readonly attachRoot: string | undefined;
}): void {
  if (options.attachRoot === undefined || options.attachPreset !== undefined) return;
  throw new UsageError(
    '--attach-root needs --attach-preset.',
    'Give --attach-preset DISTRIBUTION as well. --attach-root does not affect the paths of --attach.',
  );
}

/** Names the Kubernetes encryption keys that a restore of this snapshot needs. */
export function printEncryptionKeyNotes(summary: SnapshotSummary, report: Report): void {
  const advice =
    summary.attachments.length > 0 ? '' : ' (--attach-preset or --attach stores it with the snapshot)';
  for (const note of listEncryptionKeyNotes(summary)) report.note(`${note}${advice}`);
}

/** @throws UsageError when a label is given twice with different values */
export function collectLabels(pairs: readonly (readonly [string, string])[]): Record<string, string> {
  const labels: Record<string, string> = {};
  for (const [key, value] of pairs) {
    if (Object.hasOwn(labels, key) && labels[key] !== value) {
      throw new UsageError(`The label ${key} is given twice, with different values.`, 'Give it once.');
    }
    labels[key] = value;
  }
  return labels;
}
