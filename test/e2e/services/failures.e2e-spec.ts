import { PROBLEM_CODES } from '@etcd-kloset/health';
import { FAILURES } from '../support/monitoring/failure-table.ts';

// `npm run test:chaos` runs the rows.
describe('the table of failures', () => {
  it('has a row for every kind of problem', () => {
    const rows = Object.values(FAILURES)
      .flat()
      .flatMap((row) => [row, ...(row.followUps ?? [])]);
    expect(PROBLEM_CODES.filter((code) => !rows.some((row) => row.code === code))).toEqual([]);
  });
});
