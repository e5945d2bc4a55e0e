import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type Report } from '../output/report.ts';
import { collectLabels, reportBackupResult, createStageTimer } from './backup-result.ts';

function reported(fields: Partial<SnapshotSummary>, isProofRequired = false) {
  const messages = {
    notes: [] as string[],
    warnings: [] as string[],
    shouted: [] as string[],
    documents: [] as unknown[],
  };
  const report: Report = {
    json: true,
    isTerminal: false,
    note: (sentence) => messages.notes.push(sentence),
    warn: (sentence) => messages.warnings.push(sentence),
    explain: (text) => messages.notes.push(text),
    warnLoudly: (sentences) => messages.shouted.push(...sentences),
    progress: () => undefined,
    answer: (document) => messages.documents.push(document),
    done: (document) => messages.documents.push(document),
    printList: () => Promise.resolve(0),
    printFormattedPieces: () => Promise.resolve(),
    printUserData: () => Promise.resolve(),
    adviseOnFailure: () => undefined,
    endProgress: () => undefined,
  };
  const summary = {
    id: 'a',
    cluster: 'prod',
    source: 'cluster',
    proof: 'proven',
    etcd: { members: [], alarms: [] },
    hashKV: [],
    attachments: [],
    ...fields,
  } as unknown as SnapshotSummary;
  return {
    exitCode: reportBackupResult(summary, report, createStageTimer(), { isProofRequired }),
    ...messages,
  };
}

describe('the result of a backup', () => {
  it('has exit code 0 and no warning for a verified snapshot', () => {
    expect(reported({})).toMatchObject({
      exitCode: 0,
      warnings: [],
      shouted: [],
      documents: [{ snapshot: 'a' }],
    });
  });

  it('has exit code 3 and a loud warning if the members disagree', () => {
    const { exitCode, shouted, documents } = reported({ proof: 'mismatch', proofReason: 'm2 differs' });
    expect(exitCode).toBe(3);
    expect(shouted.join('\n')).toMatch(/prod do not agree[\s\S]*m2 differs[\s\S]*Snapshot a is stored/);
    expect(documents).toHaveLength(1);
  });

  it('warns about an unverified snapshot, unless it is an imported file', () => {
    const unverifiedProof = { proof: 'unproven', proofReason: 'no quorum' } as const;
    expect(reported(unverifiedProof)).toMatchObject({
      exitCode: 0,
      warnings: [expect.stringContaining('no quorum') as string],
    });
    // With `--require-proof`, an error replaces the warning.
    expect(reported(unverifiedProof, true)).toMatchObject({ warnings: [] });
    expect(reported({ ...unverifiedProof, source: 'file' })).toMatchObject({ exitCode: 0, warnings: [] });
  });

  it('accepts a repeated label only with the same value', () => {
    expect(
      collectLabels([
        ['a', '1'],
        ['b', '2'],
        ['a', '1'],
      ]),
    ).toEqual({ a: '1', b: '2' });
    const twice = (): unknown =>
      collectLabels([
        ['a', '1'],
        ['a', '2'],
      ]);
    expect(twice).toThrow('given twice');
  });

  it('names the Kubernetes encryption key that a restore needs, and how to attach it', () => {
    const kubernetes = {
      keys: 5,
      encrypted: [{ provider: 'kms', key: 'k1', resources: ['secrets'], values: 2 }],
    };
    expect(reported({ kubernetes }).notes).toEqual([expect.stringMatching(/provider kms, key k1.*--attach/)]);
  });
});
