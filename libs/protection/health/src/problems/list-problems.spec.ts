import { type KeyLoss } from '@etcd-kloset/kloset';
import {
  type ClusterEvidence,
  type Evidence,
  type OutdatedJoin,
  type ServiceEvidence,
  type StoreEvidence,
} from './evidence.ts';
import { assessHealth, getRpoState, listProblemMetricSamples } from './health.ts';
import { listUnloggedDeletions } from './key-loss-evidence.ts';
import { listIncidents } from './link-causes.ts';
import { listProblems } from './list-problems.ts';
import { type Problem, type ProblemList } from './problem.ts';

const START = Date.parse('2026-05-01T00:00:00Z');
const MINUTE = 60_000;
const at = (minute: number): string => new Date(START + minute * MINUTE).toISOString();
const STORE_DOWN = { error: { code: 'storage.unreachable', message: 'No answer.' } };
const REDIS_DOWN = { redisError: { code: 'redis.unreachable', message: 'Redis does not answer.' } };

/** A cluster with an RPO of ten minutes, whose last backup is from that minute. */
function cluster(
  name: string,
  minute: number | undefined,
  more: Partial<ClusterEvidence> = {},
): ClusterEvidence {
  const latest =
    minute === undefined
      ? undefined
      : ({ id: at(minute), time: at(minute), proof: 'proven', isImport: false, alarms: [] } as const);
  const backups = { latest, restorable: latest, incomplete: [], revoked: [] };
  return { name, store: 'main', backups, ...more, policy: { rpoMs: 10 * MINUTE, ...more.policy } };
}

let list: ProblemList | undefined;
let evidence: Evidence;
beforeEach(() => {
  list = undefined;
});

/** Derives the next list. @returns its incidents */
function derive(
  minute: number,
  clusters: readonly ClusterEvidence[],
  store: Partial<StoreEvidence> = {},
  services: ServiceEvidence = {},
): string[] {
  evidence = { clusters, stores: [{ name: 'main', ...store }, { name: 'other' }], services };
  // The API derives a list every few seconds, and the tests skip those in which nothing changes.
  const previous = list && (JSON.parse(JSON.stringify({ ...list, time: at(minute) })) as ProblemList);
  list = listProblems(evidence, { now: new Date(at(minute)), previous, settleMs: MINUTE });
  return listIncidents(list).map(({ problem, clusters }) => `${problem.code} ${clusters.join()}`);
}

const health = (name: string) =>
  assessHealth(
    list!,
    evidence.clusters.find((each) => each.name === name)!,
  );

it.each([
  [[], ['etcd.unavailable a']],
  [['cp2'], ['backup.too-old a', 'backup.blocked a']],
])('a blocked host explains old backups only if no other host is ready: %j', (readyHosts, incidents) => {
  const obstacles = [
    { host: 'cp1', code: 'etcd.unreachable', message: 'No answer.', since: at(1), at: at(1) },
  ];
  expect(derive(20, [cluster('a', 0, { readiness: { obstacles, readyHosts } })])).toEqual(incidents);
});

it('does not advise removing a member while etcd is unavailable, as it is during a recovery', () => {
  const members = [{ host: 'cp2', memberId: '2', fault: 'down', since: at(1), at: at(1) }] as const;
  const obstacles = [
    { host: 'cp1', code: 'etcd.unreachable', message: 'No answer.', since: at(2), at: at(2) },
  ];
  const withObstacles = (given: typeof obstacles) => [
    cluster('a', 0, { readiness: { obstacles: given, readyHosts: [], members } }),
  ];
  expect(derive(6, withObstacles(obstacles))).toEqual(['etcd.unavailable a']);
  expect(derive(7, withObstacles([]))).toContain('etcd.member-down a');
});

it('gives a new outage of etcd its own start, although the last one is still listed for its consequences', () => {
  const policy = { rpoMs: 60 * MINUTE };
  const lastFailure = { code: 'etcd.unreachable', message: 'No answer.', at: at(2) };
  const readOutage = (minute: number, sinceMinute?: number): Problem | undefined => {
    const obstacles =
      sinceMinute === undefined
        ? []
        : [{ ...lastFailure, host: 'the API', since: at(sinceMinute), at: at(minute) }];
    derive(minute, [cluster('a', 0, { policy, lastFailure, readiness: { obstacles, readyHosts: [] } })]);
    return list!.problems.find(({ code }) => code === 'etcd.unavailable');
  };
  expect(readOutage(3, 1)).toMatchObject({ since: at(1) });
  expect(readOutage(4)).toMatchObject({ since: at(1), endedAt: at(4) });
  expect(readOutage(4.5, 4.5)).toMatchObject({ since: at(1) });
  expect(readOutage(5)).toMatchObject({ since: at(1), endedAt: at(5) });
  expect(readOutage(20, 20)).toMatchObject({ since: at(1), endedAt: at(5) });
  expect(readOutage(22, 20)).toMatchObject({ since: at(20) });
  expect(listIncidents(list!).map(({ problem }) => [problem.code, problem.endedAt])).toEqual([
    ['etcd.unavailable', undefined],
  ]);
});

describe('an outage', () => {
  const elsewhere = (minute: number) => cluster('c', minute, { store: 'other' });

  it('is one incident from its start until the last cluster has caught up', () => {
    const stale = [cluster('a', 0), cluster('b', 0)];
    expect(derive(1, [...stale, elsewhere(1)], STORE_DOWN)).toEqual([]);
    expect(health('a')).toMatchObject({
      status: 'unknown',
      summary: 'The store main is unavailable: No answer.',
    });
    expect(derive(2, [...stale, elsewhere(2)], STORE_DOWN)).toEqual(['store.unavailable a,b']);
    expect(derive(30, [...stale, elsewhere(30)], STORE_DOWN)).toEqual(['store.unavailable a,b']);
    expect(health('a').problems).toMatchObject([{ code: 'store.unavailable', since: at(1) }]);
    expect(health('c').status).toBe('healthy');
    expect(listProblemMetricSamples(list!)).toEqual([
      { code: 'store.unavailable', severity: 'critical', store: 'main', cluster: '' },
    ]);
    expect(derive(31, stale)).toEqual(['store.unavailable a,b']);
    expect(derive(33, [cluster('a', 32), cluster('b', 0)])).toEqual(['store.unavailable b']);
    expect([health('a').status, health('b').problems[0]?.code]).toEqual(['healthy', 'backup.too-old']);
    expect(derive(34, [cluster('a', 32), cluster('b', 34)])).toEqual([]);
  });

  it('is not reported if it ends within the settling time', () => {
    expect(derive(1, [cluster('a', 0)], {}, REDIS_DOWN)).toEqual([]);
    expect(derive(1.5, [cluster('a', 0)])).toEqual([]);
    expect(derive(2.2, [cluster('a', 0)], {}, REDIS_DOWN)).toEqual([]);
  });

  it('stays the same incident if it returns within the settling time, and is a new one later', () => {
    const run = (minute: number, store = {}) => derive(minute, [cluster('a', minute)], store);
    for (const [minute, store] of [
      [1, STORE_DOWN],
      [2, STORE_DOWN],
      [3, {}],
      [3.5, STORE_DOWN],
    ] as const)
      run(minute, store);
    expect(list!.problems).toMatchObject([{ since: at(1) }]);
    for (const [minute, store] of [
      [4, {}],
      [5, {}],
      [6, STORE_DOWN],
      [7, STORE_DOWN],
    ] as const)
      run(minute, store);
    expect(list!.problems).toMatchObject([{ since: at(6) }]);
  });

  it('does not hide a cluster that fails to catch up', () => {
    for (const minute of [1, 30]) derive(minute, [cluster('a', 0), cluster('b', 0)], STORE_DOWN);
    derive(31, [cluster('a', 0), cluster('b', 0)]);
    const lastFailure = { code: 'backup.spool-full', message: 'No space.', at: at(32) };
    const clusters = [cluster('a', 0, { lastFailure }), cluster('b', 0)];
    expect(derive(33, clusters)).toEqual(['store.unavailable b', 'backup.failed a']);
    expect(derive(47, clusters)).toEqual(['backup.failed a', 'backup.too-old b']);
  });

  it('does not absorb a problem that was open before it, or a failure of etcd', () => {
    const lastFailure = { code: 'etcd.unreachable', message: 'No member answered.', at: at(12) };
    derive(11, [cluster('a', 0), cluster('b', 11)]);
    derive(12, [cluster('a', 0), cluster('b', 11)], STORE_DOWN);
    expect(derive(13, [cluster('a', 0), cluster('b', 11, { lastFailure })], STORE_DOWN)).toEqual([
      'store.unavailable a,b',
      'backup.failed b',
      'backup.too-old a',
    ]);
  });

  it.each([
    [1.5, ['store.unavailable a']],
    [3.5, ['change-log.lagging a']],
  ])('explains, once it has ended, only a lag that began before its end (minute %d)', (start, incidents) => {
    for (const minute of [1, 2]) derive(minute, [cluster('a', 0)], STORE_DOWN);
    derive(3, [cluster('a', 0)]);
    const follower = { storedUntil: at(start - 5), maxLagMs: 5 * MINUTE };
    expect(derive(4.5, [cluster('a', 0, { follower })])).toEqual(incidents);
  });

  it.each<[string, Partial<ClusterEvidence>]>([
    ['change-log.lagging', { follower: { storedUntil: at(2), maxLagMs: 5 * MINUTE } }],
    ['change-log.lagging', { follower: { storedUntil: undefined, enabledAt: at(0.5), maxLagMs: MINUTE } }],
    ['change-log.unusable', { changeLog: { unusable: 'a segment is missing' } }],
    ['backup.too-old', { policy: { rpoMs: MINUTE } }],
  ])('of Redis, which lost its data, does not explain a later %s', (code, more) => {
    derive(0, [cluster('a', 0)], {}, { wasRedisEmptied: true });
    derive(8, [cluster('a', 2, more)]);
    expect(listIncidents(list!)).toMatchObject([
      { problem: { code }, severity: 'critical' },
      { problem: { code: 'redis.emptied' }, severity: 'info' },
    ]);
  });

  it('explains a problem without a start that is found just after its end', () => {
    for (const minute of [1, 2]) derive(minute, [cluster('a', 0)], STORE_DOWN);
    derive(3, [cluster('a', 0)]);
    const copies = [{ from: 'other', late: ['a'], failed: [] }];
    expect(derive(3.5, [cluster('a', 0)], { copies })).toEqual(['store.unavailable a']);
  });

  it('explains the late backups after the API was not running', () => {
    derive(0, [cluster('a', 0)]);
    list = listProblems(evidence, { now: new Date(at(30)), previous: list, settleMs: MINUTE });
    expect(listIncidents(list)).toMatchObject([
      { problem: { code: 'api.interrupted' }, severity: 'critical' },
    ]);
    derive(31, [cluster('a', 31)]);
    expect(listIncidents(list)).toMatchObject([{ severity: 'info' }]);
  });

  it('of all followers is one incident', () => {
    const follower = { storedUntil: at(0), maxLagMs: 5 * MINUTE };
    const clusters = [cluster('a', 6, { follower }), cluster('b', 6, { follower }), cluster('c', 6)];
    expect(derive(6, clusters, {}, { hasFollower: false })).toEqual([]);
    expect(derive(7, clusters, {}, { hasFollower: false })).toEqual(['follower.stopped a,b']);
  });
});

describe('a cluster whose backups stop', () => {
  it('has one incident, which becomes critical when the RPO is missed', () => {
    const late = cluster('a', 0, { policy: { warnAgeMs: 8 * MINUTE } });
    derive(9, [late]);
    const [due] = list!.problems;
    derive(11, [late]);
    expect([due?.code, due?.severity]).toEqual(['backup.due', 'warning']);
    expect(list!.problems).toMatchObject([{ id: due!.id, since: due!.since, severity: 'critical' }]);
  });

  it('reports the failed backup as the cause', () => {
    const failing = cluster('a', 0, { lastFailure: { code: 'etcd.unreachable', message: 'No.', at: at(5) } });
    expect(derive(5, [failing])).toEqual(['backup.failed a']);
    expect(health('a').status).toBe('unhealthy');
    expect(derive(11, [failing])).toEqual(['backup.failed a']);
    expect([listIncidents(list!)[0]?.severity, health('a').status]).toEqual(['critical', 'unhealthy']);
  });
});

describe("the API's test of etcd", () => {
  const failing = (lastMinute: number, code = 'etcd.unreachable'): Partial<ClusterEvidence> => {
    const failure = { code, message: 'No.', advice: 'Correct it.' };
    const obstacles = [{ ...failure, host: 'the API', since: at(1), at: at(lastMinute) }];
    return { readiness: { obstacles, readyHosts: [] } };
  };

  it('opens a problem only if a test after 90 seconds has failed too', () => {
    expect(derive(9, [cluster('a', 0, failing(2.4))])).toEqual([]);
    expect(derive(9, [cluster('a', 0, failing(2.5))])).toEqual(['etcd.unavailable a']);
  });

  it('is disproved by a later backup', () => {
    expect(derive(9, [cluster('a', 2, failing(8))])).toEqual([]);
  });

  it('is not disproved by the snapshot of a member without a quorum, and explains that snapshot', () => {
    const { backups, ...rest } = cluster('a', 0, failing(8));
    const survivor = { ...backups!.latest!, time: at(2), lackedQuorum: true } as const;
    for (const saved of [
      { latest: survivor, restorable: survivor },
      { latest: { ...survivor, proof: 'unproven' as const } },
    ])
      expect(derive(9, [{ ...rest, backups: { ...backups!, ...saved } }])).toEqual(['etcd.unavailable a']);
  });

  it('and a backup that found the join jobs silent are one problem, which leads to `recover`', () => {
    const lastFailure = { code: 'etcd.job-disconnected', message: 'No.', at: at(4) };
    for (const facts of [{ lastFailure }, { lastFailure, ...failing(1, lastFailure.code) }]) {
      expect(derive(5, [cluster('a', 0, facts)])).toEqual(['etcd.unavailable a']);
      expect(list!.problems).toMatchObject([{ reason: 'state unknown' }]);
    }
  });

  it.each([
    ['during a recovery', 9, 0, []],
    ['once a recovery has taken too long', 16, 0, ['etcd.unavailable a']],
    ['after the first backup of the recovered cluster', 9, 0.75, ['etcd.unavailable a']],
  ])('opens no problem only %s', (_, minute, backupMinute, incidents) => {
    const facts = { ...failing(minute), recoveredAt: at(0.5), policy: { rpoMs: 60 * MINUTE } };
    expect(derive(minute, [cluster('a', backupMinute, facts)])).toEqual(incidents);
  });

  it('keeps its problem open during a recovery', () => {
    expect(derive(5, [cluster('a', 0, failing(5))])).toEqual(['etcd.unavailable a']);
    derive(7, [cluster('a', 0, { ...failing(7), recoveredAt: at(6) })]);
    expect(health('a').status).toBe('unhealthy');
  });

  it('names rejected credentials, and explains the lag of the follower', () => {
    const follower = { storedUntil: at(1), maxLagMs: 5 * MINUTE };
    expect(derive(7, [cluster('a', 0, { ...failing(3, 'etcd.auth'), follower })])).toEqual([
      'backup.blocked a',
    ]);
    expect(list!.problems[0]).toMatchObject({
      reason: 'etcd rejects the credentials',
      remedy: 'Correct it.',
    });
  });
});

describe('an outdated join manifest', () => {
  const outdated = (cause: OutdatedJoin['cause'], needsHandover = false): Partial<ClusterEvidence> => ({
    outdatedJoin: { cause, needsHandover, apiUrl: 'https://api.example/' },
    joinConfirmedAt: at(-600),
  });

  it('is the only incident of a cluster that it leaves without backups', () => {
    const facts = {
      ...outdated('port-forward', true),
      lastFailure: { code: 'join.outdated', message: 'No.', at: at(4) },
      follower: { storedUntil: at(1), maxLagMs: MINUTE },
    };
    expect(derive(20, [cluster('a', 0, facts)])).toEqual(['join.outdated a']);
    expect(health('a').problems[0]!.remedy).toMatch(
      /api\.example\/v1\/join\/manifest\?cluster=a' \| kubectl apply -f -`.*PATCH .*api\.example\/v1\/clusters\/a`/,
    );
  });

  it.each(['credentials', 'key'] as const)('is a warning that hides no missed RPO: %s', (cause) => {
    expect(derive(1, [cluster('a', 0, outdated(cause))])).toEqual(['join.outdated a']);
    expect(health('a').status).toBe('healthy');
    expect(derive(20, [cluster('a', 0, outdated(cause))])).toEqual(['backup.too-old a', 'join.outdated a']);
  });
});

describe('a problem quotes its last known cause', () => {
  const error = { code: 'storage.denied', message: 'Access was denied.', advice: 'Allow the write.' };
  const find = (code: string): Problem => list!.problems.find((each) => each.code === code)!;

  it.each([
    [2, true],
    [0, false],
  ])("if the follower's error (minute %d) is not older than its position", (minute, isQuoted) => {
    const follower = { storedUntil: at(1), maxLagMs: MINUTE, lastError: { ...error, at: at(minute) } };
    derive(5, [cluster('a', 0, { follower })]);
    const { cause, remedy, reason } = find('change-log.lagging');
    expect([cause.includes(error.message), remedy === error.advice, reason === 'access denied']).toEqual([
      isQuoted,
      isQuoted,
      isQuoted,
    ]);
  });

  it.each([
    ['backup.too-old', 0],
    ['backup.missing', undefined],
  ])('if a failed backup has led to %s', (code, minute) => {
    derive(20, [cluster('a', minute, { lastFailure: { ...error, at: at(19) } })]);
    expect(find(code).cause).toContain(error.message);
    expect(find(code).remedy).toBe(error.advice);
  });

  it.each([
    ['backup.unverified', 'unproven', true],
    ['backup.too-old', 'unproven', true],
    ['backup.missing', 'unproven', false],
    ['etcd.corrupt', 'mismatch', true],
  ] as const)('if the verification has led to %s', (code, proof, hasOlderBackup) => {
    const backups = cluster('a', hasOlderBackup ? 0 : undefined).backups!;
    const latest = { ...cluster('a', 19).backups!.latest!, proof, proofReason: 'cp2 is the reason' };
    derive(20, [cluster('a', 0, { backups: { ...backups, latest } })]);
    expect(find(code).cause).toContain('cp2 is the reason.');
  });
});

describe('a corrupt member', () => {
  it('is one incident when first the follower and then a backup detects it', () => {
    const changeLog = { mismatch: 'the members have different hashes' };
    expect(derive(1, [cluster('a', 0, { changeLog })])).toEqual(['change-log.mismatch a']);
    const [{ id, since }] = list!.problems as [Problem];
    const { backups } = cluster('a', 2);
    const latest = { ...backups!.latest!, proof: 'mismatch' } as const;
    const corrupt = cluster('a', 2, { changeLog, backups: { ...backups!, latest } });
    expect(derive(2, [corrupt])).toEqual(['etcd.corrupt a']);
    expect(list!.problems).toMatchObject([
      { id, since },
      { code: 'change-log.mismatch', causedBy: id },
    ]);
    expect(derive(3, [cluster('a', 3)])).toEqual([]);
  });
});

describe('missing evidence', () => {
  const drill = { time: at(0), passed: false };

  it.each<[string, readonly ClusterEvidence[], Partial<StoreEvidence>]>([
    ['its record is lost', [cluster('a', 1, { undecided: ['drill.failed'] })], {}],
    ['the store has not been read', [cluster('a', 1, { backups: undefined })], {}],
    ['the clusters are not known', [], { hasUnknownClusters: true }],
  ])('leaves a problem open when %s', (_, clusters, store) => {
    derive(0, [cluster('a', 0, { drill })]);
    expect(derive(1, clusters, store)).toEqual(['drill.failed a']);
    expect(derive(2, [cluster('a', 1, { drill: { ...drill, passed: true } })])).toEqual([]);
  });

  it('leaves a failed backup open until there is a newer snapshot', () => {
    derive(1, [cluster('a', 0, { lastFailure: { code: 'etcd.unreachable', message: 'No.', at: at(1) } })]);
    expect(derive(2, [cluster('a', 0)])).toEqual(['backup.failed a']);
    expect(derive(3, [cluster('a', 3)])).toEqual([]);
  });

  it('leaves a problem of etcd open if all snapshots are gone', () => {
    const { backups } = cluster('a', 0);
    const latest = { ...backups!.latest!, alarms: ['NOSPACE'] };
    expect(derive(1, [cluster('a', 0, { backups: { ...backups!, latest } })])).toEqual(['etcd.alarm a']);
    expect(derive(2, [cluster('a', undefined)]).sort()).toEqual(['backup.missing a', 'etcd.alarm a']);
    expect(derive(3, [cluster('a', 3)])).toEqual([]);
  });

  it('makes a cluster unknown, with the reason', () => {
    derive(0, [cluster('a', 0, { backups: undefined })]);
    expect(health('a')).toMatchObject({
      status: 'unknown',
      summary: 'The store main has not been read yet.',
    });
  });

  it('is not assumed for a cluster that was removed', () => {
    derive(0, [cluster('a', 0, { drill })]);
    expect(derive(1, [])).toEqual([]);
  });
});

describe('a cluster that was just added', () => {
  const added = (minute: number) => [cluster('a', undefined, { policy: { registeredAt: at(minute) } })];

  it('is starting for one RPO period, and does not start again when Redis loses the time', () => {
    expect(derive(9, added(0))).toEqual([]);
    expect(health('a').status).toBe('starting');
    expect(derive(11, added(0))).toEqual(['backup.missing a']);
    expect(derive(12, added(12))).toEqual(['backup.missing a']);
  });

  it('does not meet its RPO with the backup of an earlier cluster of the same name', () => {
    const policy = { registeredAt: at(1), inheritedSnapshot: at(0) };
    derive(2, [cluster('a', 0, { policy }), cluster('b', 2, { policy })]);
    expect([health('a').status, getRpoState(list!, 'a')]).toEqual(['starting', 'missing']);
    expect([health('b').status, getRpoState(list!, 'b')]).toEqual(['healthy', 'ok']);
  });

  it('is starting until its follower reports', () => {
    const follower = { storedUntil: undefined, maxLagMs: 5 * MINUTE, enabledAt: at(0) };
    derive(1, [cluster('a', 1, { follower })]);
    expect(health('a').status).toBe('starting');
    expect(getRpoState(list!, 'a')).toBe('ok');
    expect(derive(6, [cluster('a', 1, { follower })])).toEqual(['change-log.lagging a']);
  });
});

describe('a mass deletion', () => {
  const deletion = {
    since: at(0),
    deleted: 7,
    kinds: { namespaces: 1, 'cert-manager.io/certificates': 6 },
    namespaces: ['shop', 'web'],
    deletedNamespaces: ['shop'],
    revisionBefore: 41,
  };

  it('names the namespaces, and stays open until it is acknowledged or a further namespace is deleted', () => {
    derive(1, [cluster('a', 1, { massDeletions: [deletion] })]);
    const [problem] = list!.problems;
    expect(problem?.cause).toBe(
      'The namespace shop was deleted. 7 objects were deleted after revision 41 (certificates: 6, namespaces: 1). The namespace web lost objects.',
    );
    const acknowledged = [problem!.acknowledgement!];
    expect(derive(2, [cluster('a', 1, { massDeletions: [deletion], acknowledged })])).toEqual([]);
    const massDeletions = [{ ...deletion, deletedNamespaces: ['shop', 'web'] }];
    expect(derive(3, [cluster('a', 1, { massDeletions, acknowledged })])).toEqual(['etcd.mass-deletion a']);
  });

  it('opens again if 20 further keys are deleted after its acknowledgement', () => {
    derive(1, [cluster('a', 1, { massDeletions: [deletion] })]);
    const acknowledged = [list!.problems[0]!.acknowledgement!];
    const deriveWith = (deleted: number) =>
      derive(2, [cluster('a', 1, { massDeletions: [{ ...deletion, deleted }], acknowledged })]);
    expect(deriveWith(deletion.deleted + 19)).toEqual([]);
    expect(deriveWith(deletion.deleted + 20)).toEqual(['etcd.mass-deletion a']);
  });

  it.each([
    [true, { deleted: deletion.deleted + 1 }],
    [true, { deletedAgain: 1 }],
    [false, { deletedAgain: 20 }],
    [false, { deleted: deletion.deleted + 6, isMostKeys: true }],
  ])('opens again after its acknowledgement (most keys: %s) with %j', (isMostKeys, change) => {
    const first = { ...deletion, isMostKeys };
    derive(1, [cluster('a', 1, { massDeletions: [first] })]);
    const acknowledged = [list!.problems[0]!.acknowledgement!];
    expect(derive(2, [cluster('a', 1, { massDeletions: [first], acknowledged })])).toEqual([]);
    const massDeletions = [{ ...first, ...change }];
    expect(derive(3, [cluster('a', 1, { massDeletions, acknowledged })])).toEqual(['etcd.mass-deletion a']);
  });

  it('does not explain a loss between two snapshots that were taken after it', () => {
    const [before, after] = [42, 43].map((revision) => ({ time: deletion.since, revision, etcd: {} }));
    const loss = { before, after, keysBefore: 6, keysAfter: 0, isDeletion: true } as KeyLoss;
    expect(listUnloggedDeletions([loss], [{ ...deletion, lastRevision: 42 }], [])).toHaveLength(1);
    expect(listUnloggedDeletions([loss], [{ ...deletion, lastRevision: 43 }], [])).toEqual([]);
  });

  it('does not hide the loss of the remaining keys after the follower stopped', () => {
    const [before, after] = [40, 50].map((revision) => ({ time: deletion.since, revision, etcd: {} }));
    const list = (keysAfter: number) =>
      listUnloggedDeletions(
        [{ before, after, keysBefore: 100, keysAfter, isDeletion: true } as KeyLoss],
        [{ ...deletion, deleted: 70, lastRevision: 43 }],
        [],
      );
    expect(list(2)).toMatchObject([{ deleted: 28, revisionBefore: 43 }]);
    expect(list(27)).toEqual([]);
  });

  it('stays closed with a stored acknowledgement that has no count of keys', () => {
    const acknowledged = [`deletion/${deletion.since.slice(0, 16)}/41/1`];
    const massDeletions = [{ ...deletion, deleted: 500 }];
    expect(derive(1, [cluster('a', 1, { massDeletions, acknowledged })])).toEqual([]);
  });

  it('closes when a snapshot that shows it is accepted, unless it has continued since', () => {
    const acknowledged = ['key-loss/20260501t000200000z-00000000'];
    const deriveWith = (more: object): string[] =>
      derive(9, [cluster('a', 9, { massDeletions: [{ ...deletion, ...more }], acknowledged })]);
    expect(deriveWith({ since: at(3) })).toEqual(['etcd.mass-deletion a']);
    expect(deriveWith({ until: at(4) })).toEqual(['etcd.mass-deletion a']);
    expect(deriveWith({ until: at(1) })).toEqual([]);
  });

  it('stays open when a later, separate loss of keys is accepted', () => {
    const after = { id: '20260501t050000000z-00000000', time: at(300) };
    const deriveWith = (before: typeof after): string[] =>
      derive(309, [
        cluster('a', 309, {
          massDeletions: [deletion],
          keyLosses: [{ before, after }],
          acknowledged: [`key-loss/${after.id}`],
        }),
      ]);
    expect(deriveWith({ id: '20260501t040000000z-00000000', time: at(240) })).toEqual([
      'etcd.mass-deletion a',
    ]);
    expect(deriveWith({ id: '20260501t000000000z-00000000', time: at(0) })).toEqual([]);
  });

  it('stays closed when retention has removed the snapshot that first showed it', () => {
    const before = { id: '20260501t010000000z-00000000', time: at(60) };
    const after = { id: '20260501t030000000z-00000000', time: at(180) };
    const deriveWith = (minute: number, revision: number): string[] =>
      derive(181, [
        cluster('a', 181, {
          massDeletions: [{ ...deletion, since: after.time }],
          keyLosses: [{ before, after }],
          acknowledged: [`deletion/${at(minute).slice(0, 16)}/${revision}/1#${deletion.deleted}`],
        }),
      ]);
    expect(deriveWith(59, 41)).toEqual(['etcd.mass-deletion a']);
    expect(deriveWith(120, 40)).toEqual(['etcd.mass-deletion a']);
    expect(deriveWith(120, 41)).toEqual([]);
  });

  it('does not close with time', () => {
    expect(derive(1441, [cluster('a', 1441, { massDeletions: [deletion] })])).toEqual([
      'etcd.mass-deletion a',
    ]);
  });
});

it('opens a reported problem when its start time has passed', () => {
  const reported = [
    { code: 'restore.stuck', subject: 'ns/run', cluster: 'x', since: at(5), cause: 'C.', remedy: 'R.' },
  ] as const;
  expect(derive(4, [], {}, { reported })).toEqual([]);
  expect(derive(5, [], {}, { reported })).toEqual(['restore.stuck x']);
});

it('makes a cluster unhealthy if its copy is damaged, and keeps it open while the result is unknown', () => {
  const otherClusters = [{ name: 'a', damageFoundAt: at(0) }];
  const inOtherStore = [cluster('a', 0, { store: 'other' })];
  expect(derive(1, inOtherStore, { otherClusters })).toEqual(['store.damaged a']);
  expect(health('a')).toMatchObject({ status: 'unhealthy', problems: [{ store: 'main' }] });
  expect(derive(2, inOtherStore, { undecided: ['store.damaged'] })).toEqual(['store.damaged a']);
  expect(derive(3, inOtherStore, { otherClusters: [{ name: 'a' }] })).toEqual([]);
});

it.each([
  ['object.rotten', 'unhealthy'],
  ['storage.unreachable', 'healthy'],
])('a copy that has failed with %s leaves its cluster %s', (code, status) => {
  const error = { code, message: 'It failed.' };
  derive(1, [cluster('a', 0, { failedTasks: [{ task: 'replication', ...error }] }), cluster('b', 0)], {
    copies: [{ from: 'other', late: [], failed: [{ cluster: 'b', error }] }],
  });
  expect([health('a').status, health('b').status]).toEqual([status, status]);
});

it.each(['object.rotten', 'object.missing', 'object.malformed'])(
  'advises a check of the source, and not of the target, if a copy has failed with %s',
  (code) => {
    const error = { code, message: 'It is damaged.', advice: 'Run `etcd-kloset check`.' };
    derive(1, [cluster('a', 0)], {
      copies: [{ from: 'other', late: [], failed: [{ cluster: 'a', error }] }],
    });
    expect(list!.problems).toMatchObject([
      {
        store: 'main',
        remedy: 'Check and repair the store other, which has the damage. Then retry the copy.',
      },
    ]);
  },
);

it('reports damage to the only backup as one incident', () => {
  const { latest } = cluster('a', 0).backups!;
  const backups = { latest, restorable: undefined, incomplete: [latest!.id], revoked: [] };
  expect(derive(1, [cluster('a', 0, { backups, damageFoundAt: at(1) })])).toEqual(['store.damaged a']);
  expect(getRpoState(list!, 'a')).toBe('missing');
  // A check with a writer key saves no report, so it cannot close the problem.
  expect(JSON.stringify(health('a'))).toContain('check it again with the owner key or a maintenance key');
});

it('reports a loss of data as one incident and one alert, also if its snapshot arrives long after the gap', () => {
  const gap = {
    code: 'change-log.gap',
    subject: 'a',
    cluster: 'a',
    since: at(1),
    cause: 'Gap.',
    remedy: 'Wait.',
  } as const;
  const services = { reported: [gap] };
  expect(derive(5, [cluster('a', 0)], {}, services)).toEqual([]);
  const dataLoss = { detectedAt: at(6), message: 'etcd lost its data', snapshot: at(0) };
  const emptied = cluster('a', 6, { changeLog: { unusable: 'a segment has no snapshot' } });
  const lost = { ...emptied, backups: { ...emptied.backups!, dataLoss } };
  expect(derive(6, [lost], {}, services)).toEqual(['etcd.data-lost a']);
  expect(listProblemMetricSamples(list!).map(({ code }) => code)).toEqual(['etcd.data-lost']);
  list = undefined;
  expect(derive(6, [cluster('a', 6)], {}, services)).toEqual(['change-log.gap a']);
});

it('does not report a gap after its cause has ended, also if the gap had not opened by then', () => {
  const gap = { code: 'change-log.gap', cluster: 'a', since: at(1), cause: 'Gap.', remedy: 'Wait.' } as const;
  const services = { reported: [{ ...gap, subject: 'a' }] };
  const dataLoss = { detectedAt: at(1), message: 'etcd lost its data', snapshot: at(0) };
  const emptied = cluster('a', 1);
  const lost = { ...emptied, backups: { ...emptied.backups!, dataLoss } };
  expect(derive(1.5, [lost], {}, services)).toEqual(['etcd.data-lost a']);
  expect(list!.pending).toMatchObject([{ code: 'change-log.gap' }]);
  derive(3, [cluster('a', 3)], {}, services);
  expect(list!.problems).toMatchObject([{ code: 'change-log.gap', severity: 'info' }]);
});

it('does not blame the follower service for a follow command that died', () => {
  const follower = { storedUntil: at(0), maxLagMs: MINUTE, expectedBy: 'change-log' } as const;
  for (const minute of [5, 7])
    expect(derive(minute, [cluster('a', 0, { follower })], {}, { hasFollower: false })).toEqual([
      'change-log.lagging a',
    ]);
});
