import {
  AWS_LIST,
  type ColdChunk,
  estimateThaw,
  formatRetrievalTime,
  type ThawPlan,
} from '@etcd-kloset/restore';
import { toThawDocument, formatThawPlan } from './thaw-text.ts';

const GB = 2 ** 30;
const chunk = (storageClass: string, state: ColdChunk['state'], size: number): ColdChunk => ({
  name: `${storageClass} ${state}`,
  size,
  storageClass,
  state,
  until: state === 'thawed' ? new Date(Date.now() + 1e9) : undefined,
});
const cold = [chunk('GLACIER', 'frozen', 10 * GB), chunk('GLACIER', 'thawing', GB)];
const plan: ThawPlan = {
  url: 's3://backups/etcd',
  made: new Date(),
  hot: { objects: 2, bytes: 2000 },
  hotClasses: new Map(),
  frozen: { objects: 1, bytes: 10 * GB },
  thawing: { objects: 1, bytes: GB },
  thawed: { objects: 0, bytes: 0, until: undefined },
  cold,
  absent: [],
};
const planned = {
  plan,
  ready: false,
  estimates: (['expedited', 'standard', 'bulk'] as const).map((tier) =>
    estimateThaw(plan, { tier, days: 3 }, AWS_LIST),
  ),
  requestedRetrieval: undefined,
  nextCommand: 'etcd-kloset restore latest --thaw standard',
};

describe('the retrieval plan', () => {
  it('shows amounts, times, costs and the source of the prices', () => {
    const text = formatThawPlan(planned);
    expect(text).toContain('needs 4 chunks, 11.8 GB, in s3://backups/etcd');
    expect(text).toMatch(/frozen +1 chunk, 10\.7 GB \(1 in GLACIER\)/);
    // 10 GB: retrieved for 0.10, kept for three days for 0.023; one request. Rounded up to a cent.
    expect(text).toMatch(/standard +1 +10\.7 GB +in 3 to 5 hours +USD 0\.13/);
    expect(text).toMatch(/expedited +1 +10\.7 GB +in 1 to 5 minutes +USD 0\.34/);
    expect(text).toMatch(/bulk +1 +10\.7 GB +in 5 to 12 hours +USD 0\.03/);
    expect(text).toContain(`Prices: ${AWS_LIST.source}, as of ${AWS_LIST.asOf}`);
    expect(text).toMatch(/No retrieval was requested\. Continue with:\n {2}etcd-kloset restore/);
  });

  it('omits the tiers once a retrieval was requested', () => {
    const text = formatThawPlan({ ...planned, requestedRetrieval: { asked: 5, underWay: 1, readable: 2 } });
    expect(text).toContain(
      'Requested retrieval of 5 chunks; 1 already in progress; 2 retrieved copies were extended.',
    );
    const tiersHeading = /^ +--thaw /m;
    expect(formatThawPlan(planned)).toMatch(tiersHeading);
    expect(text).not.toMatch(tiersHeading);
  });

  it('is complete in JSON', () => {
    const document = toThawDocument(planned);
    expect(document).toMatchObject({ ready: false, days: 3, asked: null, next: planned.nextCommand });
    expect(document.tiers[1]).toMatchObject({
      tier: 'standard',
      possible: true,
      requests: 1,
      bytes: 10 * GB,
      usualMs: { least: 10_800_000, most: 18_000_000 },
      cost: { currency: 'USD', prices: { source: AWS_LIST.source } },
    });
  });

  it('formats times that have only an upper bound, and unknown times', () => {
    expect(formatRetrievalTime({ leastMs: 0, mostMs: 48 * 3_600_000 })).toBe('within 48 hours');
    expect(formatRetrievalTime(undefined)).toBe('unknown');
  });
});
