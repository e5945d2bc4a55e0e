import { type PlaceFactory, runCheck } from './conformance/check.ts';
import { abortChecks } from './conformance/abort-checks.ts';
import { crashChecks, raceChecks } from './conformance/process-checks.ts';
import { deleteChecks, nameChecks, putChecks, readChecks } from './conformance/object-checks.ts';
import { listChecks } from './conformance/list-checks.ts';
import { type StorageCapabilities } from './storage.ts';

export { type Check, type StoragePlace, runCheck } from './conformance/check.ts';

/** The checks that every backend must pass, as plain functions that throw on failure, for any test runner. */
export const conformanceChecks = {
  names: nameChecks,
  put: putChecks,
  'get and stat': readChecks,
  list: listChecks,
  delete: deleteChecks,
  'abort and close': abortChecks,
  races: raceChecks,
  crashes: crashChecks,
};

/** The timeout is for checks that start processes or move much data. The others finish quickly. */
const timeoutMs = 120_000;

interface SuiteOptions {
  /**
   * Skips the checks that start processes. To a server, a killed process looks like a dropped connection or
   * an aborted put, and two processes look like two clients.
   */
  readonly inOneProcess?: boolean;
  /** Skips checks with matching titles, for shared code that is already tested with another backend. */
  readonly without?: RegExp;
}

/**
 * Declares the suite for one backend, using the globals `describe` and `it`.
 *
 * @param factory creates a new, empty location for each check
 * @param capabilities the capabilities that the backend must report and provide
 */
export function defineConformanceSuite(
  name: string,
  factory: PlaceFactory,
  capabilities: StorageCapabilities,
  { inOneProcess = false, without: skippedTitlePattern }: SuiteOptions = {},
): void {
  describe(name, () => {
    for (const [checkGroupName, checks] of Object.entries(conformanceChecks)) {
      describe(checkGroupName, () => {
        for (const check of checks) {
          if (inOneProcess && check.startsProcesses === true) continue;
          if (skippedTitlePattern?.test(check.title) === true) continue;
          const missingCapability = check.needs?.find((capability) => !capabilities[capability]);
          if (missingCapability === undefined) {
            it(check.title, () => runCheck(check, factory, capabilities), timeoutMs);
          } else {
            // eslint-disable-next-line no-restricted-syntax -- The check does not apply to this backend.
            it.skip(`${check.title} (not claimed: ${missingCapability})`, () => undefined);
          }
        }
      });
    }
  });
}
