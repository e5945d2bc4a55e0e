import { createClient } from '@etcd-kloset/client';
import { runSmokeTest } from './smoke-test.ts';

const error = { message: 'The store is unavailable.', advice: 'Check its URL.' };
const committed = (proof: string): object => ({
  state: 'committed',
  result: { snapshot: 's1', revision: 7, proof },
});

/** Runs the smoke test against an API whose job goes through these states. The cluster tests use the real API. */
async function runWithJob(
  states: object[],
  retryTimeoutMs = Infinity,
  attachments?: readonly string[],
  pages?: object[][],
): Promise<[passed: boolean, output: string]> {
  const fetch = (request: Request | URL | string): Promise<Response> => {
    const { url } = request as Request;
    if (new URL(url).pathname === '/v1/clusters') {
      const items = pages!.shift();
      return Promise.resolve(Response.json({ items, next: pages!.length > 0 ? 'more' : undefined }));
    }
    const other = {
      items: [],
      job: { id: 'j1' },
      sheet: 'The sheet',
      join: attachments && {},
      attachments: attachments?.map((name) => ({ name })),
    };
    return Promise.resolve(Response.json(url.includes('/jobs/') ? states.shift() : other));
  };
  const lines: string[] = [];
  const options = {
    clusters: pages === undefined ? ['prod'] : [],
    webhooks: [],
    retryTimeoutMs,
    log: (line: string) => void lines.push(line),
  };
  return [
    await runSmokeTest(createClient({ url: 'https://api.invalid', fetch }), options),
    lines.slice(2).join('\n'),
  ];
}

describe('the smoke test', () => {
  it('passes when a retry yields a verified backup', async () => {
    expect(await runWithJob([{ state: 'delayed', error }, committed('proven')])).toEqual([
      true,
      'ok      Backup of prod: snapshot s1, revision 7, proof: proven\n\nThe sheet',
    ]);
  });

  it.each([
    [['etc/kubernetes/pki/ca.key'], true, /^ok +Host files of prod: 1 file/m],
    [['srv/certs/ca.key'], true, /^ok +Host files of prod: 1 file/m],
    [['notes.txt'], false, /^FAILED +Host files of prod: .*log of the join job/m],
  ])(
    'checks that the backup of a joined cluster with %j has host files',
    async (attachments, passes, line) => {
      expect(await runWithJob([committed('proven')], Infinity, attachments)).toEqual([
        passes,
        expect.stringMatching(line),
      ]);
    },
  );

  const cluster = (name: string, status: string, more: object = {}): object => ({
    name,
    endpoints: ['https://10.0.0.1:2379'],
    status: { health: { status } },
    ...more,
  });
  const notBackedUp = [
    cluster('edge', 'healthy', { endpoints: [] }),
    cluster('off', 'suspended', { suspended: true }),
  ];

  it.each([
    ['ok      Backup of b:', [[...notBackedUp, cluster('a', 'unhealthy')], [cluster('b', 'healthy')]]],
    ['ok      Backup of a:', [[...notBackedUp, cluster('a', 'unhealthy')], [cluster('b', 'starting')]]],
    ['skipped No backup was tested', [notBackedUp]],
  ])('prefers a healthy cluster if none is named, and prints "%s"', async (line, pages) => {
    expect(await runWithJob([committed('proven')], Infinity, undefined, pages)).toEqual([
      true,
      expect.stringContaining(line),
    ]);
  });

  it('passes for an unverified backup that the services accept because of proof: none', async () => {
    expect(await runWithJob([committed('unproven')])).toEqual([
      true,
      expect.stringContaining('proof: unproven'),
    ]);
  });

  it.each([
    ['ok      The API can read every store.', Infinity, [{ error }, { id: 'a1' }]],
    ['FAILED  Store main: The store is unavailable. Check its URL.', 0, [{ error }]],
    ['FAILED  Store main: The store is unavailable. Check its URL.', 0, [{ id: 'a1', error }]],
    ['FAILED  Store main: the API has not opened it yet. Its log names the cause.', 0, [{}]],
  ])('tests the stores without any cluster, and prints "%s"', async (line, retryTimeoutMs, scans) => {
    const answers = [{}, ...scans];
    const fetch = (request: Request | URL | string): Promise<Response> => {
      const isStores = new URL((request as Request).url).pathname === '/v1/stores';
      return Promise.resolve(
        Response.json({ items: isStores ? [{ name: 'main', ...answers.shift() }] : [] }),
      );
    };
    const lines: string[] = [];
    const passed = await runSmokeTest(createClient({ url: 'https://api.invalid', fetch }), {
      clusters: [],
      webhooks: [],
      retryTimeoutMs,
      log: (each) => void lines.push(each),
    });
    expect([passed, lines[1]]).toEqual([line.startsWith('ok'), line]);
  });

  it.each(['failed', 'delayed'])('fails with the cause when the job stays %s', async (state) => {
    expect(await runWithJob([{ state, error }], 0)).toEqual([
      false,
      'FAILED  Backup of prod: The store is unavailable. Check its URL.',
    ]);
  });
});
