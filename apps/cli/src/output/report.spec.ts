import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createReporter, type Report } from './report.ts';

/** Returns what a report wrote to each stream. */
async function written(options: { json?: boolean; quiet?: boolean }, use: (report: Report) => void) {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const report = await createReporter({ stdout, stderr, json: false, quiet: false, ...options });
  use(report);
  report.endProgress();
  return { stdout: await text(stdout.end()), stderr: await text(stderr.end()) };
}

const say = (report: Report): void => {
  report.note('a note');
  report.warn('take care');
  report.progress({ stage: 'restore', bytes: 1000, expected: 2000 });
  report.done({ done: true }, () => 'done');
};

describe('a report', () => {
  it('prints the result on standard output and everything else on standard error', async () => {
    expect(await written({}, say)).toEqual({
      stdout: 'done\n',
      stderr: 'a note\nwarning: take care\n',
    });
  });

  it('is one document on standard output with --json', async () => {
    expect((await written({ json: true }, say)).stdout).toBe('{"done":true}\n');
  });

  it('prints only warnings and results with --quiet', async () => {
    expect(await written({ quiet: true }, say)).toEqual({ stdout: '', stderr: 'warning: take care\n' });
    const answered = await written({ quiet: true }, (report) => report.answer([], () => 'asked'));
    expect(answered.stdout).toBe('asked\n');
    const both = await written({ quiet: true, json: true }, say);
    expect(both.stdout).toBe('{"done":true}\n');
  });

  it('indents continuation lines, so that a name with newlines cannot fake a message', async () => {
    const { stderr } = await written({}, (report) => {
      report.warn('member a\nproven is left out');
      report.note('two:\n  one\n  other');
    });
    expect(stderr).toBe('warning: member a\n  proven is left out\ntwo:\n  one\n  other\n');
  });

  it('escapes terminal control characters in names', async () => {
    const { stdout, stderr } = await written({}, (report) => {
      report.warn('\u001b[2Jgone');
      report.answer([], () => 'snapshot of \u001b]0;title\u0007prod');
    });
    expect(stderr).toBe('warning: \\u001b[2Jgone\n');
    expect(stdout).toBe('snapshot of \\u001b]0;title\\u0007prod\n');
  });
});
