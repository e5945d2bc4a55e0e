/**
 * Counts a day's store requests of one cluster that the services protect with the manual's values for production:
 *
 *   npm run bench -- requests [--days=42] [--host-files=30] [--cache] [--details]
 *
 * The 42 days take about half an hour and several gigabytes of memory.
 * `--cache` sets `limits.cacheFolder`. `--details` prints the totals of every day, and the last day's requests by folder.
 */
import { formatCounts, priceRequests } from './ageing/meter.ts';
import { ageServedCluster } from './maintenance/age-served-cluster.ts';
import { formatMegabytes, numberOption, printMeasurement } from './report.ts';

const days = numberOption('days', 42);
const hasDetails = process.argv.includes('--details');
/** The dollars are those of 1,000 clusters in a month of 30 days. */
const priceFleet = (requests: readonly string[]): number => priceRequests(requests) * 1000 * 30;

await ageServedCluster({
  days,
  hostFiles: numberOption('host-files', 30),
  hasCache: process.argv.includes('--cache'),
  onDay(day, usageByWork) {
    const usages = [...usageByWork];
    if (hasDetails)
      console.log(
        `Day ${day}: ${usages.map(([work, { requests }]) => `${work} ${requests.length}`).join(', ')}`,
      );
    if (day < days) return;
    console.log(`## The requests of one cluster on day ${days}, and a month's cost of 1,000 such clusters`);
    for (const [work, { requests, bytes }] of usages) {
      console.log(
        `  ${work.padEnd(11)} ${String(requests.length).padStart(6)} requests  $${priceFleet(requests).toFixed(0).padEnd(4)} ${formatMegabytes(bytes)} a day`,
      );
      if (hasDetails) console.log(`    ${formatCounts(requests)}`);
    }
    const requests = usages.flatMap(([, usage]) => usage.requests);
    printMeasurement('requests a day', requests.length, 6000);
    printMeasurement('dollars a month for 1,000 clusters', priceFleet(requests));
  },
});
// Timers that wait for the stopped clock would keep the process alive.
process.exit();
