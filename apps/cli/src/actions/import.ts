import { stat } from 'node:fs/promises';
import path from 'node:path';
import {
  describeNameTimeZone,
  type FileOutcome,
  type ImportedFile,
  importFolder,
  importSnapshot,
  type SnapshotTime,
  type ImportFlaws,
} from '@etcd-kloset/backup';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { parseTimeZone } from '../options/value-parsers.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type importOptions } from '../commands/import.ts';
import { toErrorDocument } from '../output/failure.ts';
import { formatBytes, formatCount, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { requireClusterName } from '../store/cluster-name.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import {
  collectLabels,
  requirePresetForAttachRoot,
  createStageTimer,
  printEncryptionKeyNotes,
} from '../backup/backup-result.ts';
import { toSnapshotDocument } from '../output/snapshot-json.ts';
import { formatSnapshotTitle, formatBackupOrImportResult } from '../output/snapshot-text.ts';

type ImportInvocation = Invocation<typeof importOptions>;

export const importFile: Action<typeof importOptions> = async (invocation) => {
  const { options, report } = invocation;
  const [pathArgument] = invocation.arguments as [string];
  const stdinStream = pathArgument === '-' ? invocation.input : undefined;
  if (pathArgument === '-' && stdinStream === undefined) {
    throw new UsageError(
      'Standard input is a terminal.',
      'Pipe a snapshot into the command, or give a file.',
    );
  }
  const filePathOrStdinLabel = stdinStream === undefined ? pathArgument : 'standard input';
  // A file that cannot be read is ignored here, because the import itself reports it.
  const fileStats = await stat(pathArgument).catch(() => undefined);
  requirePresetForAttachRoot(options);
  if (stdinStream === undefined && fileStats?.isDirectory() === true)
    return importFromFolder(filePathOrStdinLabel, invocation);
  const commonImportOptions = buildCommonImportOptions(invocation);
  const stageTimer = createStageTimer();
  const importResult = await withStore(invocation, 'backup', async (store, ring) =>
    importSnapshot({
      store,
      ring,
      cluster: await requireClusterName(options.cluster, ring, store),
      file: filePathOrStdinLabel,
      input: stdinStream,
      time: options.time,
      stageDone: stageTimer.stageDone,
      ...commonImportOptions,
    }),
  );
  // Only folder imports skip known snapshots, so a single file always yields a result.
  const {
    summary,
    madeAt: snapshotTimeInfo,
    packing: compressionFormat,
    flaws,
  } = importResult as ImportedFile;
  if (snapshotTimeInfo.from !== 'option')
    report.note(`the time of ${filePathOrStdinLabel} is ${summary.time}, ${snapshotTimeInfo.how}`);
  warnIfUtcWasAssumed([snapshotTimeInfo], invocation);
  printEncryptionKeyNotes(summary, report);
  // --json: for a file
  report.answer(
    {
      ...toSnapshotDocument(summary),
      stages: stageTimer.stages,
      timeFrom: snapshotTimeInfo.from,
      timeReason: snapshotTimeInfo.how,
      packing: compressionFormat,
    },
    () => formatBackupOrImportResult(summary, snapshotTimeInfo.how),
    () => formatSnapshotTitle(summary),
  );
  return getExitCodeOfFile({ summary, flaws });
};

/** No members can verify a file, so only its checksum and a loss of data make it doubtful. */
function getExitCodeOfFile({
  summary,
  flaws,
}: {
  readonly summary?: SnapshotSummary;
  readonly flaws?: ImportFlaws | undefined;
}): ExitCode {
  if (flaws?.isCorrupt === true || summary?.lastUnambiguousId !== undefined) return 3;
  return flaws?.hasSkippedEntries === true ? 5 : 0;
}

/** The settings that are the same for a single file and for a folder. */
function buildCommonImportOptions({ options, report, signal, ask }: ImportInvocation) {
  return {
    timeZone: options.timeZone,
    localTimeZone: getLocalTimeZone(),
    // Scripts on a machine in UTC keep working without --time-zone. A user at a terminal is asked instead.
    mayAssumeUtc: ask === undefined && new Date().getTimezoneOffset() === 0,
    skipHashCheck: options.skipHashCheck,
    labels: collectLabels(options.label),
    attach: options.attach,
    attachPreset: options.attachPreset,
    attachRoot: options.attachRoot,
    spoolFolder: options.spoolDir,
    signal,
    progress: report.progress,
    note: report.note,
    warn: report.warn,
  };
}

/** Returns undefined if `TZ` is a rule such as `CST-8`, which has no name. */
function getLocalTimeZone(): string | undefined {
  try {
    return parseTimeZone(new Intl.DateTimeFormat().resolvedOptions().timeZone);
  } catch {
    return undefined;
  }
}

function warnIfUtcWasAssumed(times: readonly SnapshotTime[], { report }: ImportInvocation): void {
  if (times.some(({ zone }) => zone?.from === 'assumption'))
    report.warn(
      'a time without a zone in a file name was assumed to be UTC. Give --time-zone to state the zone',
    );
}

/**
 * Imports the snapshots in a folder. Each file is reported as it is processed, and the result lists all of
 * them.
 */
async function importFromFolder(folder: string, invocation: ImportInvocation): Promise<ExitCode> {
  const { options, report } = invocation;
  if (options.time !== undefined) {
    throw new UsageError(
      `--time needs a single file, but ${folder} is a folder.`,
      'Import that file separately.',
    );
  }
  const commonImportOptions = buildCommonImportOptions(invocation);
  const { cluster, outcomes } = await withStore(invocation, 'backup', async (store, ring) => {
    const name = await requireClusterName(options.cluster, ring, store);
    const outcomes = await importFolder({
      store,
      ring,
      cluster: name,
      folder,
      ...commonImportOptions,
      onFile: (file, { at: fileNumber, of: fileCount }) =>
        report.note(`${fileNumber} of ${fileCount}: ${file}`),
      onOutcome: (outcome) => {
        if ('error' in outcome) report.warn(formatProblem(outcome));
      },
    });
    return { cluster: name, outcomes };
  });
  const imported = outcomes.filter((outcome) => outcome.state === 'imported');
  const times = imported.map(({ madeAt }) => madeAt);
  warnIfUtcWasAssumed(times, invocation);
  const countOutcomes = (requiredState: FileOutcome['state']): number =>
    outcomes.filter(({ state }) => state === requiredState).length;
  const fileCountsByOutcome = {
    imported: countOutcomes('imported'),
    present: countOutcomes('present'),
    passedOver: countOutcomes('passed-over'),
    failed: countOutcomes('failed'),
  };
  // --json: for a folder
  report.answer({ folder, cluster, ...fileCountsByOutcome, files: outcomes.map(toOutcomeDocument) }, () =>
    [
      ...(imported.length > 0 && !report.isTerminal ? [formatImportedTable(outcomes, folder)] : []),
      `imported ${formatCountWithNoun(fileCountsByOutcome.imported, 'snapshot')} of ${cluster}`,
      ...summarizeTimes(times),
      ...(fileCountsByOutcome.present > 0
        ? [`${formatCountWithNoun(fileCountsByOutcome.present, 'snapshot')} already in the store`]
        : []),
      ...(fileCountsByOutcome.passedOver > 0
        ? [`${formatCountWithNoun(fileCountsByOutcome.passedOver, 'file')} skipped: not snapshots`]
        : []),
      ...(fileCountsByOutcome.failed > 0
        ? [`${formatCountWithNoun(fileCountsByOutcome.failed, 'file')} could NOT be imported: see above`]
        : []),
    ].join('\n'),
  );
  if (fileCountsByOutcome.failed > 0 || fileCountsByOutcome.imported + fileCountsByOutcome.present === 0)
    return 1;
  const exitCodes = outcomes.map((outcome) => ('error' in outcome ? 5 : getExitCodeOfFile(outcome)));
  return ([3, 5] as const).find((code) => exitCodes.includes(code)) ?? 0;
}

function formatProblem({ state, error }: Extract<FileOutcome, { error: unknown }>): string {
  const { message, advice } = toErrorDocument(error);
  if (state === 'passed-over') return `skipped: ${message}`;
  return `not imported: ${message}${advice === null ? '' : `\n${advice}`}`;
}

/** Returns lines with the period that the snapshots cover, and with the number of times from each source. */
function summarizeTimes(oldestFirst: readonly SnapshotTime[]): string[] {
  if (oldestFirst.length === 0) return [];
  const [oldest, newest] = [oldestFirst[0]!, oldestFirst.at(-1)!].map(({ time }) =>
    formatTime(time.toISOString()),
  );
  const timesBySource = Map.groupBy(oldestFirst, ({ from, zone }) =>
    from === 'name'
      ? `name${zone === undefined ? '' : `, ${describeNameTimeZone(zone)}`}`
      : 'modification time',
  );
  return [
    `  taken from ${oldest!} to ${newest!}`,
    ...Array.from(timesBySource, ([source, { length }]) => `  ${formatCount(length)} dated by ${source}`),
  ];
}

/** Describes one file for `--json`. Fields that do not apply are null. */
function toOutcomeDocument(outcome: FileOutcome) {
  const { file, state } = outcome;
  const emptyFields = {
    snapshot: null,
    time: null,
    timeFrom: null,
    timeReason: null,
    revision: null,
    bytes: null,
    error: null,
  };
  switch (outcome.state) {
    case 'imported': {
      const { summary, madeAt: snapshotTimeInfo } = outcome;
      const { id: snapshot, time, revision, bytes } = summary;
      return {
        file,
        state,
        snapshot,
        time,
        timeFrom: snapshotTimeInfo.from,
        timeReason: snapshotTimeInfo.how,
        revision,
        bytes,
        error: null,
      };
    }
    case 'present':
      return { file, state, ...emptyFields, snapshot: outcome.snapshot };
    case 'passed-over':
    case 'failed':
      return { file, state, ...emptyFields, error: toErrorDocument(outcome.error) };
  }
}

function formatImportedTable(outcomes: readonly FileOutcome[], folder: string): string {
  return formatTable(
    [
      { title: 'SNAPSHOT' },
      { title: 'TIME' },
      { title: 'REVISION', right: true },
      { title: 'ADDED', right: true },
      { title: 'FILE' },
    ],
    outcomes
      .filter((outcome) => outcome.state === 'imported')
      .map(({ file, summary: { id, time, revision, bytes } }) => [
        id,
        formatTime(time),
        formatCount(revision),
        formatBytes(bytes.added),
        path.relative(folder, file),
      ]),
  );
}
