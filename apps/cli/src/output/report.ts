import { once } from 'node:events';
import type { Progress } from '@etcd-kloset/snapshot-io';
import { indentContinuationLines, createEscapingWriter, type LineStyler } from './escaping-writer.ts';
import { createBarDisplay, createLineDisplay, type ProgressDisplay } from './progress.ts';
import { measureTerminal } from './terminal/fit-text.ts';

/** The output of a command. Results go to standard output, and everything else to standard error. */
export interface Report {
  /** Whether `--json` was given. */
  readonly json: boolean;
  /** Whether standard output is a terminal. */
  readonly isTerminal: boolean;
  /** The room for a table, if standard output is a terminal. */
  readonly tableWidth?: number | undefined;
  /** Prints an informational sentence. `--quiet` suppresses it. */
  readonly note: (sentence: string) => void;
  readonly warn: (sentence: string) => void;
  /** Prints text that the user must read before confirming something, even with `--quiet`. */
  readonly explain: (text: string) => void;
  readonly progress: (progress: Progress) => void;
  /**
   * Prints the command's result: the document with `--json`, otherwise the text. Each command prints one
   * result.
   * @param text an empty text prints nothing
   * @param brief the text with `--quiet`. Default: `text`
   */
  readonly answer: (document: unknown, text: () => string, brief?: () => string) => void;
  /**
   * Like `answer`, but `--quiet` suppresses the text. For commands whose real result is elsewhere, such as a
   * key file.
   */
  readonly done: (document: unknown, text: () => string) => void;
  /**
   * Streams a result that may not fit in memory: a JSON array with `--json`, otherwise one line per item.
   * @param head a header line, printed only if there are items
   */
  readonly printList: <T>(
    blocks: AsyncIterable<readonly T[]>,
    item: {
      readonly toDocument: (item: T) => unknown;
      readonly formatLine: (item: T) => string;
      readonly head?: string;
    },
  ) => Promise<number>;
  /**
   * Streams a result that is already formatted: parts of the JSON document with `--json`, otherwise whole
   * lines.
   * @param styleOf chooses the colour of each line on a terminal
   */
  readonly printFormattedPieces: (
    pieces: Iterable<string> | AsyncIterable<string>,
    styleOf?: LineStyler,
  ) => Promise<void>;
  /** Prints user data: byte for byte to a file or pipe, and with control characters escaped to a terminal. */
  readonly printUserData: (bytes: Uint8Array) => Promise<void>;
  /** Sets the last lines that are printed if the command fails or is interrupted from now on. */
  readonly adviseOnFailure: (advise: () => string) => void;
  /** Removes the progress bar. */
  readonly endProgress: () => void;
}

interface ReportOptions {
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };
  readonly json: boolean;
  readonly quiet: boolean;
  readonly adviseOnFailure?: Report['adviseOnFailure'];
}

export async function createReporter({
  stdout,
  stderr,
  json,
  quiet,
  adviseOnFailure = () => undefined,
}: ReportOptions): Promise<Report> {
  const [stdoutWriter, stderrWriter] = [createEscapingWriter(stdout), createEscapingWriter(stderr)];
  const writeStderrLine = (text: string): void => {
    stderrWriter.writeMessage(`${text}\n`);
  };
  const progressDisplay = quiet ? undefined : await createProgressDisplay(stderr, writeStderrLine);
  const clearProgressAndPrint = (text: string): void => {
    progressDisplay?.clear();
    writeStderrLine(text);
  };
  const printResult = (document: unknown, text: string): void => {
    progressDisplay?.end();
    if (json) stdoutWriter.write(`${JSON.stringify(document)}\n`);
    else if (text !== '') stdoutWriter.writeMessage(`${text}\n`);
  };
  return {
    json,
    isTerminal: stdout.isTTY === true,
    tableWidth: measureTerminal(stdout)?.table,
    note: (sentence) => {
      if (!quiet) clearProgressAndPrint(indentContinuationLines(sentence));
    },
    warn: (sentence) => clearProgressAndPrint(`warning: ${indentContinuationLines(sentence)}`),
    explain: clearProgressAndPrint,
    progress: (progress) => progressDisplay?.show(progress),
    answer: (document, text, brief = text) => printResult(document, json ? '' : quiet ? brief() : text()),
    done: (document, text) => printResult(document, json || quiet ? '' : text()),
    async printList(blocks, { toDocument: document, formatLine: text, head: headerLine }) {
      let printedItemCount = 0;
      for await (const itemBatch of blocks) {
        if (itemBatch.length === 0) continue;
        progressDisplay?.end();
        if (json) {
          const batchJson = itemBatch.map((item) => JSON.stringify(document(item))).join(',\n');
          stdoutWriter.write(`${printedItemCount === 0 ? '[' : ',\n'}${batchJson}`);
        } else {
          if (printedItemCount === 0 && headerLine !== undefined) stdoutWriter.write(`${headerLine}\n`);
          stdoutWriter.write(`${itemBatch.map(text).join('\n')}\n`);
        }
        printedItemCount += itemBatch.length;
        if (!(await waitForDrainAndCheckOpen(stdout))) return printedItemCount;
      }
      if (json) stdoutWriter.write(printedItemCount === 0 ? '[]\n' : ']\n');
      return printedItemCount;
    },
    async printFormattedPieces(pieces, styleOf) {
      progressDisplay?.end();
      for await (const piece of pieces) {
        stdoutWriter.write(piece, json ? undefined : styleOf);
        if (!(await waitForDrainAndCheckOpen(stdout))) return;
      }
    },
    async printUserData(bytes) {
      progressDisplay?.end();
      if (stdout.isTTY === true) stdoutWriter.write(`${Buffer.from(bytes).toString()}\n`);
      else stdout.write(bytes);
      await waitForDrainAndCheckOpen(stdout);
    },
    adviseOnFailure,
    endProgress: () => progressDisplay?.end(),
  };
}

/**
 * Waits for a slow reader, so that output does not pile up in memory. @returns whether the stream is still
 * open
 */
async function waitForDrainAndCheckOpen(
  stream: NodeJS.WritableStream & { readonly writableNeedDrain?: boolean },
): Promise<boolean> {
  // `main.ts` reports stream errors.
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- every stream is an EventEmitter
  if (stream.writableNeedDrain === true) await once(stream, 'drain').catch(() => undefined);
  return stream.writable;
}

async function createProgressDisplay(
  stderr: ReportOptions['stderr'],
  writeLine: (text: string) => void,
): Promise<ProgressDisplay> {
  return stderr.isTTY === true ? createBarDisplay(stderr) : createLineDisplay(writeLine);
}
