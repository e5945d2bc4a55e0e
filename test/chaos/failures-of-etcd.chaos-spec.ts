import { describeFailures, FAILURES } from '../e2e/support/monitoring/failure-table.ts';

await describeFailures('every monitor of the manual', FAILURES.etcd);
