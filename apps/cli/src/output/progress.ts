import type { Progress } from '@etcd-kloset/snapshot-io';
import type { SingleBar } from 'cli-progress';
import { formatBytes, formatCount, formatCountWithNoun } from './format.ts';

/** Shows the progress of a long operation. Its methods never throw and never block. */
export interface ProgressDisplay {
  show(progress: Progress): void;
  /** Hides the bar so that a line can be printed. The next `show` draws it again. */
  clear(): void;
  /** Call this when the operation has ended, successfully or not. */
  end(): void;
}

const LINE_INTERVAL_MS = 5000;

/**
 * Shows progress as plain lines, one about every five seconds. A short stage prints nothing. A stage that
 * printed any line also prints its final state, so that it does not look stuck.
 *
 * @param now returns the time in milliseconds
 */
export function createLineDisplay(
  write: (line: string) => void,
  now: () => number = () => performance.now(),
): ProgressDisplay {
  let stage: Progress['stage'] | undefined;
  let lastShownAtMs = 0;
  let rateMeter = new TransferRate();
  let hasStagePrintedLine = false;
  let pendingLine: string | undefined;
  const endStage = (): void => {
    if (hasStagePrintedLine && pendingLine !== undefined) write(pendingLine);
    hasStagePrintedLine = false;
    pendingLine = undefined;
  };
  return {
    show(progress) {
      const nowMs = now();
      if (progress.stage !== stage) {
        endStage();
        stage = progress.stage;
        rateMeter = new TransferRate();
        lastShownAtMs = nowMs;
      }
      const { text } = describeProgress(progress, rateMeter.addSampleAndGetRate(nowMs, progress.bytes));
      pendingLine = text;
      if (nowMs - lastShownAtMs < LINE_INTERVAL_MS) return;
      lastShownAtMs = nowMs;
      write(text);
      hasStagePrintedLine = true;
      pendingLine = undefined;
    },
    clear: () => undefined,
    end: endStage,
  };
}

const REFRESH_MS = 100;

/** Shows progress as a bar, for a terminal. */
export async function createBarDisplay(
  terminal: NodeJS.WritableStream & { readonly columns?: number },
): Promise<ProgressDisplay> {
  const { default: cliProgress } = await import('cli-progress');
  let bar: SingleBar | undefined;
  let stage: Progress['stage'] | undefined;
  let lastShownAtMs = 0;
  let rateMeter = new TransferRate();
  const clear = (): void => {
    bar?.stop();
    bar = undefined;
  };
  return {
    clear,
    end: clear,
    show(currentProgress) {
      const nowMs = performance.now();
      const isNewStage = currentProgress.stage !== stage;
      if (isNewStage) {
        clear();
        stage = currentProgress.stage;
        rateMeter = new TransferRate();
      }
      const bytesPerSecond = rateMeter.addSampleAndGetRate(nowMs, currentProgress.bytes);
      if (!isNewStage && nowMs - lastShownAtMs < REFRESH_MS) return;
      lastShownAtMs = nowMs;
      const progressDescription = describeProgress(currentProgress, bytesPerSecond);
      const { done, total } = progressDescription;
      const barTotal = total === undefined || total === 0 ? 1 : total;
      const barValue = total === undefined ? 0 : total === 0 ? 1 : Math.min(done, barTotal);
      if (bar === undefined) {
        bar = new cliProgress.SingleBar({
          stream: terminal,
          // The width is read on every redraw, because the terminal may be resized.
          format: (_options, _params, payload: { shown: ProgressText }) =>
            formatProgressBar(payload.shown, terminal.columns ?? 80),
          clearOnComplete: true,
          hideCursor: true,
          linewrap: false,
          fps: 10,
          gracefulExit: false,
        });
        bar.start(barTotal, barValue, { shown: progressDescription });
      } else {
        bar.setTotal(barTotal);
        bar.update(barValue, { shown: progressDescription });
      }
    },
  };
}

/** The progress of one stage, as text and as numbers. */
interface ProgressText {
  readonly text: string;
  /** A shorter text for narrow terminals. */
  readonly short: string;
  readonly done: number;
  /** Undefined while the total is unknown. */
  readonly total: number | undefined;
}

/** @param bytesPerSecond the recent rate in bytes per second; undefined at the start of a stage */
export function describeProgress(progress: Progress, bytesPerSecond: number | undefined): ProgressText {
  const rateSuffix = bytesPerSecond === undefined ? '' : `, ${formatBytes(Math.round(bytesPerSecond))}/s`;
  switch (progress.stage) {
    case 'stream': {
      const { bytes, expected: expectedBytes } = progress;
      return formatByteProgress(
        `reading ${formatBytesOfTotal(bytes, expectedBytes)}`,
        rateSuffix,
        bytes,
        expectedBytes,
      );
    }
    case 'store': {
      const { newRows, knownRows: unchangedRowCount, rowsToStore, rows: storedRowCount, bytes } = progress;
      const rowCountsText = `${formatCountWithNoun(newRows, 'row')} new, ${formatCount(unchangedRowCount)} unchanged`;
      const storedText = `stored ${formatCount(storedRowCount)} of ${formatCount(rowsToStore)}`;
      return {
        text: `${rowCountsText}: ${storedText}, ${formatBytes(bytes)}${rateSuffix}`,
        short: `${storedText} rows, ${formatBytes(bytes)}`,
        done: storedRowCount,
        total: rowsToStore,
      };
    }
    case 'restore': {
      const { bytes, expected: expectedBytes } = progress;
      return formatByteProgress(
        `writing ${formatBytesOfTotal(bytes, expectedBytes)}`,
        rateSuffix,
        bytes,
        expectedBytes,
      );
    }
    case 'thaw': {
      const { objects, of: totalObjects, bytes, expected: expectedBytes } = progress;
      const retrievalText = `retrieved ${formatCount(objects)} of ${formatCountWithNoun(totalObjects, 'object')}, ${formatBytesOfTotal(bytes, expectedBytes)}`;
      return formatByteProgress(retrievalText, '', bytes, expectedBytes);
    }
    case 'copy': {
      const { objects, bytes, expected: expectedBytes } = progress;
      const copiedText = `copied ${formatCountWithNoun(objects, 'object')}, ${formatBytesOfTotal(bytes, expectedBytes)}`;
      return formatByteProgress(copiedText, rateSuffix, bytes, expectedBytes);
    }
    case 'check': {
      const { objects, bytes, expected: expectedBytes } = progress;
      const readingText = `reading ${formatCountWithNoun(objects, 'object')}, ${formatBytesOfTotal(bytes, expectedBytes)}`;
      return formatByteProgress(readingText, rateSuffix, bytes, expectedBytes);
    }
  }
}

function formatByteProgress(
  shortText: string,
  rate: string,
  doneBytes: number,
  total: number | undefined,
): ProgressText {
  return { text: shortText + rate, short: shortText, done: doneBytes, total };
}

const LONGEST_BAR = 24;
const SHORTEST_BAR = 6;

/**
 * Formats a bar, a percentage and the text as one line. On a narrow terminal, the bar shrinks and disappears
 * first, and then the text is shortened.
 *
 * @param columns the terminal's width; the last column stays empty, because some terminals wrap there
 */
export function formatProgressBar(
  { text, short: shortText, done, total }: ProgressText,
  columns: number,
): string {
  const width = columns - 1;
  const completedFraction = total === undefined ? undefined : total === 0 ? 1 : Math.min(1, done / total);
  const percentageText = completedFraction === undefined ? '' : `${Math.floor(completedFraction * 100)}% `;
  const shownText = [text, shortText].find((each) => percentageText.length + each.length <= width);
  if (shownText === undefined) return shortText.slice(0, Math.max(0, width));
  const barWidth = Math.min(LONGEST_BAR, width - percentageText.length - shownText.length - '[] '.length);
  if (completedFraction === undefined || barWidth < SHORTEST_BAR) return percentageText + shownText;
  const filledCells = Math.round(completedFraction * barWidth);
  return `[${'#'.repeat(filledCells)}${'-'.repeat(barWidth - filledCells)}] ${percentageText}${shownText}`;
}

function formatBytesOfTotal(bytes: number, expected: number | undefined): string {
  return expected === undefined ? formatBytes(bytes) : `${formatBytes(bytes)} of ${formatBytes(expected)}`;
}

const WINDOW_MS = 3000;

/** Measures bytes per second over the last few seconds. */
export class TransferRate {
  readonly #samples: { readonly at: number; readonly bytes: number }[] = [];

  /** @param at the time in milliseconds; @param bytes the total processed so far */
  addSampleAndGetRate(at: number, bytes: number): number | undefined {
    const samples = this.#samples;
    // A stage that runs again, such as the check after a repair, counts from zero.
    if (bytes < (samples.at(-1)?.bytes ?? 0)) samples.length = 0;
    samples.push({ at, bytes });
    while (samples.length > 2 && at - samples[1]!.at >= WINDOW_MS) samples.shift();
    const [firstSample] = samples;
    const elapsedMs = at - firstSample!.at;
    return elapsedMs < 200 ? undefined : ((bytes - firstSample!.bytes) * 1000) / elapsedMs;
  }
}
