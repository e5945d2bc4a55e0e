import { type Check, conformanceChecks, runCheck } from './conformance.ts';
import { claimed } from './conformance/testing/fault.ts';
import { listFaults } from './conformance/testing/list-faults.ts';
import { putFaults } from './conformance/testing/put-faults.ts';
import { readFaults } from './conformance/testing/read-faults.ts';
import { type LocalPlace, createLocalTestFolder } from './local/testing/local-test-folder.ts';

/**
 * Tests the conformance suite itself against storages that each have one fault. A check that no fault can
 * fail would prove nothing.
 */
const faults = [...putFaults, ...readFaults, ...listFaults];
function checkTitled(part: string): Check {
  const found = Object.values(conformanceChecks)
    .flat()
    .filter((check) => check.title.includes(part));
  if (found.length !== 1) throw new Error(`${found.length} checks are titled ${part}`);
  return found[0]!;
}

describe('the conformance suite', () => {
  it('has a fault for each check that runs in one process', () => {
    const untestedChecks = Object.values(conformanceChecks)
      .flat()
      .filter(({ startsProcesses }) => startsProcesses !== true)
      .map(({ title }) => title)
      .filter((title) => !faults.some(({ foundBy }) => title.includes(foundBy)));
    expect(untestedChecks).toEqual([]);
  });

  it('passes a correct storage', async () => {
    for (const title of new Set(faults.map(({ foundBy }) => foundBy))) {
      await runCheck(checkTitled(title), () => createLocalTestFolder(), claimed);
    }
  });

  it.each(faults)('fails a storage that $does', async ({ foundBy, injectFault }) => {
    const check = checkTitled(foundBy);
    const factory = async (): Promise<LocalPlace> => {
      const place = await createLocalTestFolder();
      return { ...place, open: async () => injectFault(await place.open(), place) };
    };
    await expect(runCheck(check, factory, claimed)).rejects.toThrow();
  });
});
