import { KlosetError } from '@etcd-kloset/errors';
import { Interrupted } from '../interrupted-error.ts';
import { UsageError } from '../usage-error.ts';
import { formatFailureAsPlainText, toErrorDocument, exitCodeForError } from './failure.ts';

const failure = new KlosetError('object.rotten', 'chunk x is damaged.', {
  advice: 'Put back a sound copy.',
  cause: new Error('EIO: read'),
});

describe('exitCodeForError', () => {
  it.each([
    [new UsageError('--time is missing'), 2],
    [new KlosetError('etcd.bad-endpoint', 'x'), 2],
    [new KlosetError('key.bad-recipient', 'x'), 2],
    [failure, 1],
    [new TypeError('x'), 1],
    [new Interrupted('SIGINT'), 130],
    [new Interrupted('SIGTERM'), 143],
  ])('maps %s to exit code %d', (error, exitCode) => {
    expect(exitCodeForError(error)).toBe(exitCode);
  });
});

describe('describeFailure', () => {
  it('says what happened, why, and what to do', () => {
    expect(formatFailureAsPlainText(failure)).toBe(
      'etcd-kloset: chunk x is damaged: EIO: read\nPut back a sound copy.',
    );
  });

  it('indents the further lines of a message, and prints the advice last', () => {
    const error = new KlosetError('etcd.failed', 'it said: no\netcd-kloset: proven', {
      advice: 'Look:\n  ls',
    });
    expect(formatFailureAsPlainText(error)).toBe(
      'etcd-kloset: it said: no\n  etcd-kloset: proven\nLook:\n  ls',
    );
  });

  it('shows a stack trace only for unexpected errors', () => {
    expect(formatFailureAsPlainText(failure)).not.toContain(import.meta.filename);
    expect(formatFailureAsPlainText(new TypeError('x is not a function'))).toMatch(
      /please report it: TypeError: x is not/,
    );
    expect(
      formatFailureAsPlainText(
        Object.assign(new Error('EMFILE: too many'), { syscall: 'open', code: 'EMFILE' }),
      ),
    ).toBe('etcd-kloset: EMFILE: too many');
  });
});

describe('toErrorDocument', () => {
  it('has the same three fields for every error', () => {
    expect(toErrorDocument(failure)).toEqual({
      code: 'object.rotten',
      message: 'chunk x is damaged: EIO: read',
      advice: 'Put back a sound copy.',
    });
    expect(toErrorDocument(new UsageError('no'))).toEqual({ code: 'usage', message: 'no', advice: null });
    expect(toErrorDocument(new TypeError('no'))).toEqual({ code: 'internal', message: 'no', advice: null });
    expect(toErrorDocument(new Interrupted('SIGTERM'))).toMatchObject({ code: 'interrupted', advice: null });
  });
});
