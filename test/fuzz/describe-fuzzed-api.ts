import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describeWith, requireEtcd, requireSchemathesis } from '@etcd-kloset/testing';
import { REFUSED_CONNECTION } from '../e2e/support/fuzz/confine-connections.ts';
import { type FuzzSystem, startFuzzSystem } from '../e2e/support/fuzz/fuzz-system.ts';
import { fuzz, type FuzzReport, type FuzzRun } from '../e2e/support/fuzz/schemathesis.ts';
import { callApi } from '../e2e/support/services/api-calls.ts';

/** Each run generates other requests. `ETCD_KLOSET_SEED=SEED npm run test:fuzz` repeats one. */
export const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? randomInt(2 ** 31));
/** The number of random requests for each operation and caller, in addition to the boundary values. */
const EXAMPLES = Number(process.env['ETCD_KLOSET_FUZZ_EXAMPLES'] ?? 20);

const MIB = 1024 * 1024;
const MEMORY_LIMIT_MIB = 600;
export const TIMEOUT_MS = 3_600_000;

/** The names of the API keys. `undefined` is a caller without a key. */
export const CALLERS = ['admin', 'operator', 'reader', 'requester', 'viewer', 'red', undefined] as const;
type Caller = (typeof CALLERS)[number];

interface FuzzedApi {
  readonly getSystem: () => FuzzSystem;
  readonly fuzzAs: (
    caller: Caller,
    run: Pick<FuzzRun, 'document' | 'mode' | 'phases'>,
  ) => Promise<FuzzReport>;
}

/** Starts the services for a suite, and checks that no request makes them log an error or exhaust their memory. */
export async function describeFuzzedApi(suite: (api: FuzzedApi) => void): Promise<void> {
  const tools = Promise.all([requireSchemathesis(), requireEtcd('3.5')]);
  await describeWith(tools, `the API, with the seed ${SEED},`, ([schemathesis]) => {
    let system: FuzzSystem;
    let requests = 0;
    beforeAll(async () => {
      // In a container, Node limits its heap to half of the memory limit. Without a limit, it lets garbage accumulate
      // according to the machine's memory, and the peak would depend on when a collection happens to run.
      system = await startFuzzSystem([`--max-old-space-size=${MEMORY_LIMIT_MIB / 2}`]);
      await requireConfinement(system);
    });
    afterAll(async () => {
      const memory = `at most ${Math.round(system.api.peakRss() / MIB)} MiB`;
      const refusals = system.api.log.filter(({ msg }) => msg.startsWith(REFUSED_CONNECTION));
      console.log(
        `seed ${SEED}: ${requests} requests; ${memory}; ${refusals.length} connections refused by the test`,
      );
      await system.stop();
    });
    afterEach(() => {
      expect(system.api.log.filter(({ level }) => level === 'error')).toEqual([]);
    });

    suite({
      getSystem: () => system,
      async fuzzAs(caller, run) {
        const key = caller === undefined ? {} : { key: system.keys[caller] };
        const report = await fuzz(schemathesis, {
          ...run,
          ...key,
          url: system.url,
          seed: SEED,
          examples: EXAMPLES,
        });
        requests += report.requests;
        return report;
      },
    });

    it('stays within its memory', () => {
      // Two snapshots are decrypted at a time, each with threads of its own: that is most of it.
      expect(system.api.peakRss()).toBeLessThan(MEMORY_LIMIT_MIB * MIB);
    });
  });
}

/** Fails the suite before any generated request is sent, if the API can reach a server that is not one of its own. */
async function requireConfinement({ url, keys }: FuzzSystem): Promise<void> {
  let connections = 0;
  const otherServer = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  try {
    await once(otherServer, 'listening');
    const { port } = otherServer.address() as AddressInfo;
    const body = { endpoints: [`http://127.0.0.1:${port}`, `https://localhost:${port}`] };
    const answer = await callApi({ apiUrl: url, apiKey: keys.admin }, 'POST', '/v1/connection-tests', {
      body,
    });
    expect(await answer.json()).toMatchObject({ reachable: false, error: { code: 'etcd.unreachable' } });
    expect(connections).toBe(0);
  } finally {
    otherServer.close();
  }
}
