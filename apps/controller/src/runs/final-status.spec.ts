import { type JobView } from '../api/kloset-api.ts';
import { type NextStatus, toFinalStatus } from './final-status.ts';

const NOW = new Date('2027-01-03T12:00:00Z');
const RESULT = { snapshot: '20261124t193145123z-9f86d081', revision: 7, proof: 'proven' };

function finish(job: object): NextStatus {
  return toFinalStatus({ phase: 'Running' }, job as JobView, NOW);
}

describe('a BackupRun whose job has ended', () => {
  it.each([
    ['committed', 'Complete'],
    ['failed', 'Failed'],
  ])('records the stored snapshot of a %s job, and is %s', (state, phase) => {
    expect(finish({ state, result: RESULT })).toMatchObject({
      ...RESULT,
      phase,
      finishedAt: NOW.toISOString(),
    });
  });

  it.each([
    [{ state: 'failed', result: RESULT, error: { code: 'backup.not-proven' } }, 'backup.not-proven'],
    [{ state: 'cancelled' }, 'job.cancelled'],
    [{ state: 'committed' }, 'job.cancelled'],
  ])('fails with the job %j', (job, code) => {
    expect(finish(job)).toMatchObject({ phase: 'Failed', error: { code } });
  });
});
