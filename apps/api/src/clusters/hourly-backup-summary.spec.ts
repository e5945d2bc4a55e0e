import { newTimestampedId } from '@etcd-kloset/kloset';
import { summarizeRecentHours } from './hourly-backup-summary.ts';

it('summarizeRecentHours gives each of the last 24 hours its worst result, oldest first', () => {
  const now = new Date('2026-12-21T12:30:00Z');
  const ago = (hours: number): Date => new Date(+now - hours * 3_600_000);
  const ids = [30, 23.5, 3.6, 3.2, 1.5].map((hours) => newTimestampedId(ago(hours)));
  const proofs = (['unproven', 'proven', 'proven'] as const).map(
    (proof, at) => [ids[at + 2]!, { proof }] as const,
  );
  const hours = summarizeRecentHours({ ids, newest: new Map(proofs) }, ago(0.1).toISOString(), now);
  expect(hours).toEqual([
    'stored',
    ...Array<string>(19).fill('none'),
    'unproven',
    'none',
    'proven',
    'failed',
  ]);
});
