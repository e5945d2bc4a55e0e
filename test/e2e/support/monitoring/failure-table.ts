import { describeWith, provideTool, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { createLimiter } from '@etcd-kloset/timing';
import { BACKUP_FAILURES } from './backup-failures.ts';
import { checkMonitors, type FailureRow } from './check-monitors.ts';
import { ETCD_FAILURES } from './etcd-failures.ts';
import { runStep } from './run-step.ts';
import { SERVICE_FAILURES } from './service-failures.ts';
import { STORE_FAILURES } from './store-failures.ts';

export const FAILURES = {
  etcd: ETCD_FAILURES,
  backups: BACKUP_FAILURES,
  stores: STORE_FAILURES,
  services: SERVICE_FAILURES,
} as const;

/** A row mostly waits for the next round of the API, so several run at once, each in an installation of its own. */
const ROWS_AT_ONCE = 6;
const ROW_TIMEOUT_MS = 15 * 60_000;

/** Defines a test for each row. `ETCD_KLOSET_ROWS` selects rows by a pattern for their code and title. */
export function describeFailures(title: string, table: readonly FailureRow[]): Promise<void> {
  const pattern = new RegExp(process.env['ETCD_KLOSET_ROWS'] ?? '');
  const rows = table.filter((row) => pattern.test(`${row.code} ${row.title}`));
  const tools = Promise.all([provideTool('promtool'), requireEtcd(), requireRedis()]);
  return describeWith(tools, title, ([{ programs }]) => {
    let results: Promise<void>[] = [];
    beforeAll(() => {
      const limit = createLimiter(ROWS_AT_ONCE);
      results = rows.map((row) =>
        limit(() => runStep(`${row.code} if ${row.title}`, () => checkMonitors(row, programs['promtool']!))),
      );
      for (const result of results) result.catch(() => undefined);
    });
    afterAll(() => Promise.allSettled(results), ROW_TIMEOUT_MS);
    for (const [index, row] of rows.entries())
      it(`raises and clears ${row.code} if ${row.title}`, () => results[index]!, ROW_TIMEOUT_MS);
  });
}
