import { styleText } from 'node:util';
import { escapeForTerminal } from '@etcd-kloset/errors';
import { fitText, measureTerminal } from './terminal/fit-text.ts';

export type LineStyler = (line: string) => 'red' | 'green' | 'cyan' | 'bold' | undefined;

/** Writes text to a stream that may be a terminal. */
interface SafeWriter {
  /** @param styleOf chooses the colour of each line, on a terminal and unless NO_COLOR is set */
  readonly write: (text: string, styleOf?: LineStyler) => void;
  /** Writes text for people, which is fitted to a terminal. A file or a pipe gets it unchanged. */
  readonly writeMessage: (text: string) => void;
}

/**
 * All text output goes through this writer, which escapes terminal control characters in names and error
 * messages. The only exception is the progress bar, which moves the cursor and shows nothing but numbers.
 */
export function createEscapingWriter(stream: NodeJS.WritableStream): SafeWriter {
  return {
    write(text, styleOf) {
      const printableText = escapeForTerminal(text);
      stream.write(styleOf === undefined ? printableText : applyStyles(printableText, styleOf, stream));
    },
    writeMessage: (text) => stream.write(prepareMessage(text, stream)),
  };
}

/** Escapes a message, and fits it to the stream if that is a terminal. */
export function prepareMessage(
  text: string,
  stream: NodeJS.WritableStream & { readonly isTTY?: boolean },
): string {
  const printableText = escapeForTerminal(text);
  const widths = measureTerminal(stream);
  return widths === undefined ? printableText : fitText(printableText, widths);
}

function applyStyles(text: string, styleOf: LineStyler, stream: NodeJS.WritableStream): string {
  return text.replace(/[^\n]+/g, (line) => {
    const style = styleOf(line);
    return style === undefined ? line : styleText(style, line, { stream });
  });
}

/**
 * Indents all lines after the first, so that a name or error containing newlines cannot fake a line of our
 * output.
 */
export function indentContinuationLines(sentence: string): string {
  return sentence.replace(/\n(?! )/g, '\n  ');
}
