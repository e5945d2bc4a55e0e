import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { runCommandLine } from '../run.ts';
import { createEscapingWriter } from './escaping-writer.ts';

/**
 * Contains terminal escapes that clear the screen and change the colour, and Unicode controls that reverse
 * text.
 */
const HOSTILE = 'x\u001b[2J\u009b31m\u007f\u202e\u2066\u{e0041}y';
const ESCAPED = 'x\\u001b[2J\\u009b31m\\u007f\\u202e\\u2066\\udb40\\udc41y';

async function captureOutput(...words: string[]): Promise<string> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  await runCommandLine(words, { stdout, stderr, environment: {}, signal: new AbortController().signal });
  return (await readText(stdout.end())) + (await readText(stderr.end()));
}

describe('the output of the program', () => {
  it('escapes terminal control characters, in errors too', async () => {
    expect(await captureOutput(HOSTILE)).toContain(`unknown command '${ESCAPED}'`);
    expect(await captureOutput('completion', 'bash')).toMatch(/^# .*\n/);
  });

  it('preserves the original text in JSON', async () => {
    const text = await captureOutput(HOSTILE, '--json');
    expect(text).toContain(ESCAPED);
    expect((JSON.parse(text) as { error: { message: string } }).error.message).toContain(HOSTILE);
  });

  it('is coloured only on a terminal, and never by text from a cluster', () => {
    const written = (isTTY: boolean): string => {
      const stream = Object.assign(new PassThrough(), { isTTY });
      createEscapingWriter(stream).write('+\u001b[31mx\n y\n', (line) =>
        line.startsWith('+') ? 'green' : undefined,
      );
      return String(stream.read());
    };
    expect(written(true)).toBe('\u001b[32m+\\u001b[31mx\u001b[39m\n y\n');
    expect(written(false)).toBe('+\\u001b[31mx\n y\n');
  });
});
