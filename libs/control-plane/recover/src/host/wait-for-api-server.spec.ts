import { type ApiAnswer } from './host-probes.ts';
import { waitForApiServer } from './wait-for-api-server.ts';

const { signal } = new AbortController();
const report = { note: jest.fn(), warn: jest.fn(), waitingFor: jest.fn() };
const starting = { ok: false, text: 'HTTP 500 [-]poststarthook/rbac/bootstrap-roles' };

/** Returns how many requests were sent to an API server that gives these answers and then keeps starting. */
async function countRequests(answers: readonly ApiAnswer[], timeoutMs?: number): Promise<number> {
  let requests = 0;
  const probes = {
    findKubernetes: () => Promise.resolve({ local: 'https://127.0.0.1:6443', endpoint: 'https://lb:6443' }),
    getFromApiServer: () => Promise.resolve(answers[requests++] ?? starting),
  };
  await waitForApiServer(probes, { report, signal }, timeoutMs);
  return requests;
}

it('a recovery waits until the API server is healthy', async () => {
  expect(await countRequests([starting, { ok: true, text: 'ok' }])).toBe(2);
});

it('a recovery does not wait for an API server that rejects the admin credentials', async () => {
  expect(await countRequests([{ ok: false, text: 'HTTP 401 Unauthorized' }])).toBe(1);
});

it('a recovery gives up without an error on an API server that stays unhealthy, and shows no raw answer while it waits', async () => {
  expect(await countRequests([], 0)).toBe(1);
  expect(report.waitingFor).toHaveBeenLastCalledWith('the API server is starting');
});
