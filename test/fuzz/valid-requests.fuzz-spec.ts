import { listOperationLabels, listOperations } from '../e2e/support/fuzz/document.ts';
import { restrictToExistingResources } from '../e2e/support/fuzz/restrict-to-existing-resources.ts';
import { CALLERS, describeFuzzedApi, SEED, TIMEOUT_MS } from './describe-fuzzed-api.ts';

const VIEWER_ROLE = 'Any API key is sufficient.';
/** These public operations need an identity provider, or a secret that the fuzzer cannot guess. */
const UNREACHABLE = ['beginOpenId', 'finishOpenId', 'beginSession', 'downloadWithTicket'];

await describeFuzzedApi(({ getSystem, fuzzAs }) => {
  it.each(CALLERS)(
    'answers requests that conform to its OpenAPI document as documented, for %s',
    async (caller) => {
      const document = await restrictToExistingResources(getSystem(), caller, SEED + CALLERS.indexOf(caller));
      const phases = ['coverage', 'fuzzing', 'stateful'] as const;
      const { tested, accepted } = await fuzzAs(caller, { document, mode: 'positive', phases });
      expect(tested).toBe(listOperations(document).length);
      // Only for these two callers does the document alone say which operations succeed.
      if (caller === 'viewer' || caller === undefined) {
        const allowed = listOperationLabels(
          document,
          ({ operationId, security, description = '' }) =>
            !UNREACHABLE.includes(operationId) &&
            (security?.length === 0 || (caller === 'viewer' && description.includes(VIEWER_ROLE))),
        );
        expect(accepted).toEqual(allowed.sort());
      }
    },
    TIMEOUT_MS,
  );
});
