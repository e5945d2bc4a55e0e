import { sampleSummary } from '../spec-support/sample-summary.ts';
import { judgeBackup } from './judge-backup.ts';

const WAIVED = { proof: 'unproven', proofReason: 'no member was asked (proof: none)' } as const;

describe('the verdict on a backup', () => {
  it.each([{ proof: 'proven' }, WAIVED, { newClusterAfter: 'earlier' }] as const)(
    'is a success for %j',
    (fields) => {
      expect(judgeBackup(sampleSummary(fields))).toBeUndefined();
    },
  );

  it.each([
    [{ proof: 'unproven', proofReason: '1 of 3 voters confirmed it' }, 'backup.not-proven'],
    [{ proof: 'unproven' }, 'backup.not-proven'],
    [{ proof: 'mismatch' }, 'backup.mismatch'],
    [{ lastUnambiguousId: 'earlier' }, 'backup.after-data-loss'],
    [{ ...WAIVED, lastUnambiguousId: 'earlier' }, 'backup.after-data-loss'],
  ] as const)('is a final failure that names the snapshot for %j', (fields, code) => {
    const summary = sampleSummary(fields);
    const failure = judgeBackup(summary);
    expect(failure).toMatchObject({ code, retryable: false });
    expect(failure!.message).toContain(summary.id);
  });
});
