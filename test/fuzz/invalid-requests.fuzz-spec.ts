import { fetchOpenApiDocument, listOperations } from '../e2e/support/fuzz/document.ts';
import { CALLERS, describeFuzzedApi, TIMEOUT_MS } from './describe-fuzzed-api.ts';

await describeFuzzedApi(({ getSystem, fuzzAs }) => {
  it.each(CALLERS)(
    'rejects requests that violate its OpenAPI document, from %s',
    async (caller) => {
      const document = await fetchOpenApiDocument(getSystem());
      const { tested } = await fuzzAs(caller, {
        document,
        mode: 'negative',
        phases: ['coverage', 'fuzzing'],
      });
      expect(tested).toBe(listOperations(document).length);
    },
    TIMEOUT_MS,
  );
});
