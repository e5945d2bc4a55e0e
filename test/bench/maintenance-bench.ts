/**
 * Measures the store requests of a day's maintenance, and how its throughput grows with the workers:
 *
 *   npm run bench -- maintenance [--part=requests|throughput] [--clusters=64] [--days=10] [--details]
 *
 * `--details` prints the requests by folder. `--backup-requests=N` gives the requests of a backup instead of measuring them.
 */
import { countDailyRequests, type Scenario } from './maintenance/count-daily-requests.ts';
import { measureServices } from './maintenance/measure-services.ts';
import { formatCounts } from './ageing/meter.ts';
import { numberOption, printMeasurement, textOption } from './report.ts';

const SCENARIOS: Readonly<Record<string, Omit<Scenario, 'days'>>> = {
  'No backup for five days': { idleDays: 5 },
  'Hourly backups': {},
  'Hourly backups, with the local cache': { hasCache: true },
  'Object Lock': { lockDays: 7 },
  'Continuous backup': { hasChangeLog: true },
  'Object Lock and continuous backup': { lockDays: 7, hasChangeLog: true },
};

const part = textOption('part');
const givenBackupRequests = textOption('backup-requests');
const backupRequests =
  part === 'requests' && givenBackupRequests !== undefined
    ? Number(givenBackupRequests)
    : await measureServices(part === 'requests' ? 0 : numberOption('clusters', 64));

if (part !== 'throughput') {
  const days = numberOption('days', 10);
  console.log(`## The requests for one cluster on day ${days}. A backup makes ${backupRequests.toFixed(1)}`);
  for (const [title, scenario] of Object.entries(SCENARIOS)) {
    const usages = await countDailyRequests({ ...scenario, days });
    const parts = usages.map(
      ({ task, requests, cpuMs }) => `${task} ${requests.length} (${cpuMs.toFixed(0)} ms of CPU time)`,
    );
    console.log(`${title}: ${parts.join(', ')}`);
    if (process.argv.includes('--details'))
      for (const { task, requests } of usages) console.log(`    ${task}: ${formatCounts(requests)}`);
    const total = usages.reduce((sum, { requests }) => sum + requests.length, 0);
    printMeasurement('maintenance / 24 backups', total / (24 * backupRequests), 0.3);
  }
}
