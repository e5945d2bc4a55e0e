import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import {
  type ClusterEvidence,
  listProblems,
  type Problem,
  type ProblemCode,
  PROBLEM_KINDS,
  type ProblemList,
} from '@etcd-kloset/health';
import { type ChannelSettings } from './channel-settings.ts';
import { Notifier } from './notifier.ts';
import { type NotifierState } from './state.ts';

const START = Date.parse('2026-05-01T00:00:00Z');
const at = (second: number): string => new Date(START + second * 1000).toISOString();

let server: Server;
let origin: string;
let received: { path: string; body: string }[];
let answers: Map<string, { status: number; headers?: Record<string, string> }>;
let saved: string | undefined;
beforeAll(async () => {
  server = createServer((request, response) => {
    void text(request).then((body) => {
      const { status, headers } = answers.get(request.url!) ?? { status: 200 };
      if (status === 200) received.push({ path: request.url!, body });
      response.writeHead(status, headers).end();
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
beforeEach(() => {
  received = [];
  answers = new Map();
  saved = undefined;
});
afterAll(() => void server.close());

const channel = (
  format: ChannelSettings['format'],
  more: Partial<ChannelSettings> = {},
): ChannelSettings => ({
  name: format,
  format,
  allowPrivate: true,
  timeout: 10_000,
  source: '/test',
  readSecrets: () => ({ url: `${origin}/${more.name ?? format}`, signingSecrets: ['s'], headers: {} }),
  ...more,
});
const [SLACK, PAGER, BEAT] = [channel('slack'), channel('pagerduty'), channel('heartbeat')];
const RED = channel('slack', { name: 'red', selects: ({ team }) => team === 'red' });
const LABELS = new Map([
  ['a', { team: 'red' }],
  ['b', { team: 'blue' }],
]);

const problem = (code: ProblemCode, clusters: string[], more: Partial<Problem> = {}): Problem => ({
  id: `${PROBLEM_KINDS[code].family ?? code}/${clusters.join()}`,
  code,
  severity: PROBLEM_KINDS[code].severity,
  store: 'main',
  clusters,
  since: at(0),
  cause: 'The cause.',
  remedy: 'The remedy.',
  ...more,
});

/** Runs a round in a new notifier, as a timer does. @returns what was delivered, by channel */
async function notify(
  second: number,
  problems: readonly Problem[],
  channels: readonly ChannelSettings[],
  {
    labels = LABELS,
    isFleet,
    clusters,
    ...more
  }: Partial<ProblemList> & { labels?: typeof LABELS; isFleet?: boolean; clusters?: ClusterEvidence[] } = {},
): Promise<string[]> {
  received = [];
  const stateStore = {
    load: () => Promise.resolve(saved === undefined ? undefined : (JSON.parse(saved) as NotifierState)),
    save: (state: NotifierState) => Promise.resolve(void (saved = JSON.stringify(state))),
  };
  const list = { time: at(second), problems, pending: [], unconfirmed: [], ...more };
  await new Notifier(stateStore, { pauseMs: 0 }).runDeliveryRound({
    problemList: list,
    labels,
    channels,
    isFleet,
    clusters,
  });
  return received
    .toSorted((a, b) => a.path.localeCompare(b.path))
    .map(({ path, body }) => {
      if (path.startsWith('/heartbeat')) return `${path} ${body}`;
      const fields = JSON.parse(body) as { text?: string; event_action?: string; type?: string };
      return `${path} ${fields.text ?? fields.event_action ?? fields.type!}`;
    });
}
const dedupKeys = (): string[] =>
  received.map(({ body }) => (JSON.parse(body) as { dedup_key: string }).dedup_key);

describe('the notifier', () => {
  const drill = problem('drill.failed', ['a']);

  it('sends an incident and its resolution once, and a pager no warnings', async () => {
    const problems = [drill, problem('certificate.expiring', ['b']), problem('schedule.paused', ['b'])];
    expect(await notify(0, problems, [SLACK, PAGER])).toEqual([
      '/pagerduty trigger',
      '/slack [CRITICAL] Drill failed (cluster "a").',
      '/slack [WARNING] Client certificate expires (cluster "b").',
    ]);
    expect(await notify(10, problems, [SLACK, PAGER])).toEqual([]);
    expect(await notify(20, problems.slice(1), [SLACK, PAGER])).toEqual([
      '/pagerduty resolve',
      '/slack [RESOLVED] Drill failed (cluster "a").',
    ]);
    expect(await notify(30, problems.slice(1), [SLACK, PAGER])).toEqual([]);
  });

  it('treats a new occurrence as a new incident', async () => {
    await notify(0, [drill], [PAGER]);
    const [first] = dedupKeys();
    expect(await notify(10, [{ ...drill, since: at(5) }], [PAGER])).toEqual([
      '/pagerduty resolve',
      '/pagerduty trigger',
    ]);
    expect(dedupKeys().map((key) => key === first)).toEqual([true, false]);
  });

  it('raises the severity of an incident whose consequence is worse, under the same key', async () => {
    const failed = problem('backup.failed', ['a'], { severity: 'error' });
    await notify(0, [failed], [PAGER]);
    const keys = dedupKeys();
    await notify(10, [problem('backup.too-old', ['a'], { causedBy: failed.id }), failed], [PAGER]);
    expect(dedupKeys()).toEqual(keys);
    expect(JSON.parse(received[0]!.body)).toMatchObject({
      payload: {
        severity: 'critical',
        custom_details: { details: 'The cause.\nConsequences: RPO missed.\nThe remedy.' },
      },
    });
  });

  it("tells a team's channel of an outage that affects its clusters, and names no others", async () => {
    const outage = problem('store.unavailable', ['a', 'b']);
    const late = problem('backup.too-old', ['a'], { causedBy: outage.id });
    expect(await notify(0, [outage, late, problem('drill.failed', ['b'])], [RED])).toEqual([
      '/red [CRITICAL] Store unavailable (cluster "a").',
    ]);
    expect(await notify(10, [{ ...outage, clusters: ['b'], endedAt: at(5) }], [RED])).toEqual([
      '/red [RESOLVED] Store unavailable (cluster "a").',
    ]);
  });

  it('keeps an incident open, and reports an outage to all, while the clusters cannot be read', async () => {
    await notify(0, [drill], [RED]);
    const outage = problem('redis.unavailable', [], { store: undefined, hasUnknownClusters: true });
    expect(await notify(10, [outage, drill], [RED], { labels: new Map() })).toEqual([
      '/red [CRITICAL] Redis is unavailable.',
    ]);
  });

  it('selects problems, and their causes, by the event types that a channel lists', async () => {
    const channels = [
      channel('slack', { events: ['cluster.overdue'] }),
      channel('cloudevents'),
      channel('cloudevents', { name: 'program', events: ['problem.opened'] }),
    ];
    const outage = problem('store.full', ['a', 'b']);
    expect(await notify(0, [outage], channels)).toEqual(['/program problem.opened']);
    expect(
      await notify(10, [outage, problem('backup.too-old', ['a'], { causedBy: outage.id })], channels),
    ).toEqual(['/slack [CRITICAL] Store full (store main, 2 clusters).']);
  });

  it('combines many incidents of one kind into one message for people', async () => {
    const problems = Array.from({ length: 300 }, (_, number) => problem('backup.too-old', [`c${number}`]));
    expect(await notify(0, problems, [SLACK])).toEqual([
      '/slack [CRITICAL] RPO missed (store main, 300 clusters).',
    ]);
    expect(await notify(10, problems.slice(1), [SLACK])).toEqual([
      '/slack [RESOLVED] RPO missed (cluster "c0").',
    ]);
  });

  it('retries after the time that the receiver asks for, without delaying other channels', async () => {
    answers.set('/slack', { status: 429, headers: { 'retry-after': '60' } });
    expect(await notify(0, [drill], [SLACK, PAGER])).toEqual(['/pagerduty trigger']);
    answers.clear();
    expect(await notify(59, [drill], [SLACK, PAGER])).toEqual([]);
    expect(await notify(60, [drill], [SLACK, PAGER])).toEqual([
      '/slack [CRITICAL] Drill failed (cluster "a").',
    ]);
  });

  it('drops an incident that ended before it was delivered, but resolves it in PagerDuty, which may have got it', async () => {
    for (const path of ['/slack', '/pagerduty']) answers.set(path, { status: 503 });
    await notify(0, [drill], [SLACK, PAGER]);
    answers.clear();
    expect(await notify(60, [], [SLACK, PAGER])).toEqual(['/pagerduty resolve']);
  });

  it('includes the command that restores lost data', async () => {
    await notify(0, [problem('etcd.mass-deletion', ['a'], { restorePoint: { revision: 41 } })], [SLACK]);
    expect(received[0]!.body).toContain('etcd-kloset recover latest --store main --cluster a --revision 41');
  });
});

describe('clusters that share an etcd', () => {
  const NAMES = Array.from({ length: 50 }, (_, number) => `c${number}`);
  const labels = new Map(
    [...NAMES, 'other'].map((name) => [name, { team: name === 'c30' ? 'red' : 'blue' }]),
  );
  const SILENT = 'etcd.unreachable';
  const FAILED = '[CRITICAL] Backup failed: etcd does not answer';
  let fleet: Map<string, ClusterEvidence>;
  let previous: ProblemList | undefined;

  const change = (name: string, fields: Partial<ClusterEvidence>): void =>
    void fleet.set(name, { ...fleet.get(name)!, ...fields });
  const fail = (name: string, second: number, code = SILENT): void =>
    change(name, { lastFailure: { code, message: 'It failed.', at: at(second) } });
  const backUp = (name: string, second: number): void => {
    const latest = { id: at(second), time: at(second), proof: 'proven', alarms: [] };
    const backups = { latest, restorable: latest, incomplete: [], revoked: [] };
    change(name, { lastFailure: undefined, backups: backups as unknown as ClusterEvidence['backups'] });
  };
  const runRound = (
    second: number,
    channels = [SLACK],
    clusters = [...fleet.values()],
  ): Promise<string[]> => {
    previous = listProblems(
      { clusters, stores: [{ name: 'main' }] },
      { now: new Date(at(second)), previous },
    );
    return notify(second, previous.problems, channels, { labels, clusters });
  };

  beforeEach(() => {
    previous = undefined;
    fleet = new Map(
      [...labels.keys()].map((name) => [
        name,
        { name, store: 'main', policy: {}, backups: undefined, etcdAddress: name === 'other' ? 'b' : 'a' },
      ]),
    );
    for (const name of fleet.keys()) backUp(name, -60);
  });

  it('send one message at the first failure, and one after the last recovery', async () => {
    const channels = [SLACK, PAGER];
    fail('c0', 0);
    expect(await runRound(0, channels)).toEqual(['/pagerduty trigger', `/slack ${FAILED} (cluster "c0").`]);
    const findKey = (): string | undefined => dedupKeys().find(Boolean);
    const key = findKey();
    expect(received[0]!.body).toMatch(/fail for the same reason: c1, c2, .* and 29 more\./);
    const later: string[] = [];
    for (const [index, name] of [...NAMES.entries()].slice(1)) {
      fail(name, index * 10, index % 2 === 0 ? SILENT : 'etcd.timeout');
      later.push(...(await runRound(index * 10, channels)));
    }
    // A notifier that has just started has no evidence yet.
    const unread = [...labels.keys()].map((name) => ({
      name,
      store: 'main',
      policy: {},
      backups: undefined,
    }));
    later.push(...(await runRound(600, channels, unread)));
    for (const [index, name] of [...NAMES.entries()].slice(0, -1)) {
      backUp(name, 1000 + index * 10);
      later.push(...(await runRound(1000 + index * 10, channels)));
    }
    expect(later).toEqual([]);
    backUp('c49', 2000);
    expect(await runRound(2000, channels)).toEqual([
      '/pagerduty resolve',
      '/slack [RESOLVED] Backup failed: etcd does not answer (store main, 50 clusters).',
    ]);
    expect(findKey()).toBe(key);
    expect(await runRound(2010, channels)).toEqual([]);
  });

  it('send one message for the findings of the connection tests, although each has its own command', async () => {
    const obstacle = { host: 'the API', code: SILENT, message: 'It failed.', since: at(0), at: at(90) };
    for (const name of NAMES) change(name, { readiness: { obstacles: [obstacle], readyHosts: [] } });
    expect(await runRound(90)).toEqual([
      '/slack [CRITICAL] etcd unavailable: no member answers (store main, 50 clusters).',
    ]);
  });

  it('tell a team of its own cluster, and a program of each', async () => {
    const channels = [SLACK, RED, channel('cloudevents', { events: ['problem.opened'] })];
    fail('c0', 0);
    await runRound(0, channels);
    fail('c30', 10);
    expect(await runRound(10, channels)).toEqual([
      '/cloudevents problem.opened',
      `/red ${FAILED} (cluster "c30").`,
    ]);
    expect(received.map(({ body }) => body).join()).not.toMatch(/\bc[01]\b/);
  });

  it.each<[string, () => void]>([
    ['another etcd', () => fail('other', 20)],
    ['another error', () => fail('c2', 20, 'etcd.auth')],
    ['another error of a cluster that had no message', () => fail('c1', 20, 'etcd.auth')],
    [
      'a failure after one of the clusters was backed up',
      () => {
        backUp('c3', 15);
        fail('c2', 20);
      },
    ],
    ['a failure that begins more than an hour later', () => fail('c2', 3700)],
  ])('hide no unrelated failure: %s', async (_, cause) => {
    fail('c0', 0);
    await runRound(0);
    fail('c1', 10);
    expect(await runRound(10)).toEqual([]);
    cause();
    expect(await runRound(3700)).toEqual([expect.stringContaining('[CRITICAL] Backup failed')]);
    expect(await runRound(3710)).toEqual([]);
  });

  it('are still reported if the first delivery fails', async () => {
    for (const path of ['/slack', '/pagerduty']) answers.set(path, { status: 503 });
    fail('c0', 0);
    await runRound(0, [SLACK, PAGER]);
    answers.clear();
    fail('c1', 10);
    expect(await runRound(10, [SLACK, PAGER])).toEqual([
      '/pagerduty trigger',
      `/slack ${FAILED} (store main, 2 clusters).`,
    ]);
    expect(await runRound(20, [SLACK, PAGER])).toEqual([]);
  });

  it('share a message with the clusters of another etcd if the services are at fault', async () => {
    fail('c0', 0, 'backup.spool-failed');
    expect(await runRound(0)).toHaveLength(1);
    fail('other', 10, 'backup.spool-failed');
    expect(await runRound(10)).toEqual([]);
  });
});

describe('a heartbeat', () => {
  const unconfirmed = (status: 'unknown' | 'starting') => ({
    unconfirmed: [{ cluster: 'b', status, reason: '' }],
  });

  const deletion = problem('etcd.mass-deletion', ['a'], {
    restorePoint: { revision: 7 },
    deleted: { hasObjects: true, prefixes: [] },
    acknowledgement: 'deletion/7',
  });
  const tooOld = problem('backup.too-old', ['a']);
  const [UP, DOWN] = ['/heartbeat', '/heartbeat/fail'];
  const pingAt = async (second: number, ...problems: Problem[]): Promise<string[]> =>
    (await notify(second, problems, [BEAT])).map((line) => line.split(' ')[0]!);

  it('names only the first folder of deleted keys, as every other channel does', async () => {
    const deleted = {
      hasObjects: false,
      prefixes: ['/sessions/TOKEN/a/', '/sessions/TOKEN/b/', 'jobs/TOKEN/'],
    };
    await notify(0, [{ ...deletion, deleted }], [BEAT, SLACK]);
    expect(received).toHaveLength(2);
    for (const { body } of received) {
      expect(body).toContain('write-back latest /sessions/ jobs/ --revision 7');
      expect(body).not.toContain('TOKEN');
    }
  });

  it('fails briefly once a mass deletion is delivered, and again for a later backup failure', async () => {
    answers.set(DOWN, { status: 503 });
    expect(await pingAt(0, deletion)).toEqual([]);
    answers.clear();
    expect(await pingAt(3600, deletion)).toEqual([DOWN]);
    expect(received[0]!.body).toMatch(/etcd-kloset revert deletion\/7 .*etcd-kloset confirm deletion\/7 /s);
    expect(await pingAt(3900, deletion)).toEqual([DOWN]);
    expect(await pingAt(4200, deletion)).toEqual([UP]);
    expect(received[0]!.body).toContain('Still open in a: The cause.');
    expect(await pingAt(4500, deletion, tooOld)).toEqual([DOWN]);
  });

  it.each([
    [deletion, tooOld],
    [tooOld, deletion],
  ])('changes its state once more if a deletion and a failure overlap (%#)', async (first, second) => {
    expect(await pingAt(0, first)).toEqual([DOWN]);
    expect(await pingAt(60, first, second)).toEqual([UP, DOWN]);
    expect(await pingAt(120, first, second)).toEqual([DOWN]);
    expect(await pingAt(3600, first, second)).toEqual([DOWN]);
  });

  it('fails for a critical problem of one of its clusters, and names the cause', async () => {
    const outage = problem('store.full', ['a', 'b']);
    const problems = [outage, problem('backup.too-old', ['a'], { causedBy: outage.id })];
    expect(await notify(0, problems, [BEAT])).toEqual(['/heartbeat/fail a, b: The cause.']);
    expect(await notify(0, [problem('drill.failed', ['b'])], [{ ...BEAT, selects: RED.selects }])).toEqual([
      '/heartbeat Clusters checked: 1. None has a problem.',
    ]);
  });

  describe('of the services', () => {
    const pingWith = async (
      problems: readonly Problem[],
      others: readonly ChannelSettings[],
      more: Parameters<typeof notify>[3] = {},
    ): Promise<string[]> =>
      (await notify(0, problems, [BEAT, ...others], { isFleet: true, ...more })).flatMap((line) =>
        [UP, DOWN].filter((path) => line.startsWith(`${path} `)),
      );
    const ofBlueTeam = problem('drill.failed', ['b']);

    it('stays up, and counts the clusters that another channel reports', async () => {
      expect(await notify(0, [tooOld, deletion], [BEAT, RED], { isFleet: true })).toContain(
        '/heartbeat Clusters checked: 2. Clusters with a critical problem that another channel reports: 1.',
      );
    });

    it.each<[string, Problem, ChannelSettings[]]>([
      ['it is the only channel', tooOld, []],
      ['the other channel is a heartbeat', tooOld, [channel('heartbeat', { name: 'heartbeat-2' })]],
      ['the other channel selects other clusters', ofBlueTeam, [RED]],
      ['the other channel selects other problems', tooOld, [channel('slack', { events: ['drill.failed'] })]],
      ['the other channel gets no problems', tooOld, [channel('cloudevents')]],
      ['the services have an outage', problem('worker.stopped', ['a', 'b']), [SLACK]],
    ])('fails if %s', async (_, open, others) => {
      expect(await pingWith([open], others)).toEqual([DOWN]);
    });

    it('fails once the other channel has rejected a problem, but not for one that it has received', async () => {
      await pingWith([tooOld], [SLACK]);
      answers.set('/slack', { status: 503 });
      await pingWith([tooOld, ofBlueTeam], [SLACK]);
      expect(await pingWith([tooOld, ofBlueTeam], [SLACK])).toEqual([DOWN]);
      expect(received[0]!.body).toBe('b: The cause.');
    });

    it('stays up for the consequence of a problem that is about to open', async () => {
      const cause = problem('etcd.unavailable', ['a']);
      expect(await pingWith([{ ...tooOld, causedBy: cause.id }], [SLACK], { pending: [cause] })).toEqual([
        UP,
      ]);
    });

    it('is sent although the health of a cluster is unknown, if another channel reports that cluster', async () => {
      expect(await pingWith([ofBlueTeam], [SLACK], unconfirmed('unknown'))).toEqual([UP]);
      expect(await pingWith([tooOld], [SLACK], unconfirmed('unknown'))).toEqual([]);
    });

    it('differs from that of one cluster, which fails beside other channels', async () => {
      expect(await pingWith([tooOld], [SLACK], { isFleet: false })).toEqual([DOWN]);
    });
  });

  it('does not claim that there is no problem if there is a warning', async () => {
    expect(await notify(0, [problem('backup.due', ['a'])], [BEAT], unconfirmed('starting'))).toEqual([
      '/heartbeat Clusters checked: 2. Problems that are not critical: 1. Clusters that are starting: 1.',
    ]);
  });

  it('is not sent while the health of a cluster, or the list of clusters, is unknown', async () => {
    expect(await notify(0, [], [BEAT], unconfirmed('unknown'))).toEqual([]);
    expect(await notify(0, [], [BEAT], { labels: new Map(), hasUnknownClusters: true })).toEqual([]);
    expect(await notify(0, [], [BEAT], { labels: new Map() })).toEqual([
      '/heartbeat/fail No cluster matches this heartbeat.',
    ]);
  });
});

it('the notification library loads neither the Redis client, nor BullMQ, nor NestJS', async () => {
  const script = `
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    await import(${JSON.stringify(new URL('index.ts', import.meta.url).href)});`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
  expect(stdout).toContain('/libs/protection/notify/src/notifier.ts');
  const packages = new Set(stdout.match(/(?<=node_modules\/)[^/]+/g));
  expect(packages).toContain('zod');
  expect(['ioredis', 'bullmq', '@nestjs'].filter((name) => packages.has(name))).toEqual([]);
});
