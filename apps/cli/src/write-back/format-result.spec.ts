import { type KeyPair, type WriteOutcome } from '@etcd-kloset/inspect';
import { formatInterruption } from './format-result.ts';

describe('a write-back that was interrupted', () => {
  const writes = ['a', 'b', 'c', 'd'].map((latin1): KeyPair => ({
    latin1Key: latin1,
    backupEntry: undefined,
    liveEntry: undefined,
  }));
  const after = (...outcomes: WriteOutcome[]): string =>
    formatInterruption(writes, new Map(outcomes.map((outcome, at) => [writes[at]!, outcome])), {
      goOn: 'GO ON',
      undo: 'UNDO',
    });

  it('reports the written and the uncertain keys, and how to resume or undo', () => {
    expect(after('written', 'written', 'changed', 'not known')).toBe(
      '2 of 4 keys were written; the outcome for 1 key is unknown. To resume:\n  GO ON\nTo undo:\n  UNDO',
    );
    expect(after()).toBe('0 of 4 keys were written. To resume:\n  GO ON');
  });
});
