import { createRequire } from 'node:module';

/** The sequencer is a dependency of Jest and not of this repository, so it is resolved from Jest's folder. */
const { default: TestSequencer } = createRequire(createRequire(import.meta.url).resolve('jest'))(
  '@jest/test-sequencer',
);

/** Test files that take 30 s or more. They start first, so that no CPU is idle at the end of the run. */
const LONGEST = [
  // These two files spend more than 30 s waiting for the product's timers.
  'e2e/services/workers.e2e-spec.ts',
  'e2e/point-in-time.e2e-spec.ts',
  's3/s3.int-spec.ts',
  'e2e/recover-one-host.e2e-spec.ts',
  'sftp/sftp.int-spec.ts',
  'azblob/azblob.int-spec.ts',
  'e2e/services/services.e2e-spec.ts',
  'e2e/storage/services.e2e-spec.ts',
  'e2e/recover.e2e-spec.ts',
  'store/hostile-store.int-spec.ts',
  'local/local.int-spec.ts',
  'cli/src/remote-store.int-spec.ts',
  'e2e/storage/faults.e2e-spec.ts',
  'e2e/memory.e2e-spec.ts',
  'service/run-service.int-spec.ts',
  'api/src/snapshots.int-spec.ts',
  'e2e/storage/round-trip.e2e-spec.ts',
  'e2e/old-member.e2e-spec.ts',
  'e2e/services/outage.e2e-spec.ts',
  'e2e/services/embedded.e2e-spec.ts',
  'e2e/three-members.e2e-spec.ts',
];

/** Jest sorts by file size when it has no timings from an earlier run, as in a fresh clone. */
export default class LongestFirst extends TestSequencer {
  sort(tests) {
    const sorted = super.sort(tests);
    const longest = LONGEST.flatMap((name) => sorted.filter(({ path }) => path.endsWith(name)));
    return [...new Set([...longest, ...sorted])];
  }
}
