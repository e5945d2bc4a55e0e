import { styleText } from 'node:util';
import { escapeForTerminal } from '@etcd-kloset/errors';

export type LineStyler = (line: string) => 'red' | 'green' | 'cyan' | 'bold' | undefined;

/** Writes text to a stream that may be a terminal. */
interface SafeWriter {
  /** @param styleOf chooses the colour of each line, on a terminal and unless NO_COLOR is set */
  readonly write: (text: string, styleOf?: LineStyler) => void;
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
  };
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
