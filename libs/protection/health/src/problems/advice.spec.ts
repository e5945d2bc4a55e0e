import { type CommandAccess, completeCommands, formatAdvice } from './advice.ts';
import { type ClusterEvidence, type Evidence, type SnapshotEvidence } from './evidence.ts';
import { listProblems } from './list-problems.ts';
import { PROBLEM_CODES } from './problem-kinds.ts';
import { type Problem } from './problem.ts';
import { concernsPlatformTeam, toTeamProblems } from './team-problems.ts';

const now = new Date('2026-11-24T12:00:00Z');
const ago = (minutes: number): string => new Date(+now - minutes * 60_000).toISOString();
const failure = { code: 'storage.full', message: 'It failed.' };
const snapshot: SnapshotEvidence = { id: 'b', time: ago(60), proof: 'proven', isImport: false, alarms: [] };
const backups = { latest: snapshot, restorable: snapshot, incomplete: [], revoked: [] };
const withLatest = (latest: Partial<SnapshotEvidence>, more = {}): Partial<ClusterEvidence> => ({
  backups: { ...backups, latest: { ...snapshot, ...latest }, ...more },
});
const withObstacle = (code: string): Partial<ClusterEvidence> => ({
  readiness: {
    obstacles: [{ ...failure, code, host: 'the API', since: ago(9), at: ago(1) }],
    readyHosts: [],
  },
});
const hold = { kind: 'key-loss', message: 'keys are gone', isSilenced: true, needsOwner: false } as const;

/** The clusters that `setup` has installed begin with `hosts`. */
const CLUSTERS: Record<string, Partial<ClusterEvidence>> = {
  tampered: { tampering: { message: 'an object is hidden' }, policyViolations: ['A key forgot it.'] },
  lost: withLatest({}, { dataLoss: { detectedAt: ago(1), message: 'It is empty.', snapshot: 'a' } }),
  deleted: {
    massDeletions: [
      { since: ago(1), deleted: 50, kinds: { secrets: 50 }, prefixes: ['/app/'], revisionBefore: 7 },
    ],
  },
  ambiguous: withLatest({ lastUnambiguousId: 'a', proof: 'mismatch', alarms: ['NOSPACE'], v2Data: 'keys' }),
  unverified: withLatest(
    { proof: 'unproven', database: { bytes: 99, bytesInUse: 99, quotaBytes: 100 } },
    { incomplete: ['c'], revoked: ['d'] },
  ),
  unavailable: withObstacle('etcd.unreachable'),
  blocked: withObstacle('etcd.auth'),
  missing: { backups: { ...backups, restorable: undefined }, lastFailure: { ...failure, at: ago(1) } },
  inherited: { policy: { inheritedSnapshot: 'c', isPaused: true, scheduleWarning: 'It is too slow.' } },
  future: { backups: { ...backups, restorable: { ...snapshot, time: ago(-600) } }, droppedAt: ago(1) },
  old: { policy: { rpoMs: 1, warnDrillAgeMs: 1 }, certificateExpiresAt: ago(1), lacksHostFiles: true },
  encrypted: { missingEncryptionKeys: ['key1 (aescbc)'] },
  joined: { joinConfirmedAt: ago(24 * 60) },
  forwarded: { outdatedJoin: { cause: 'port-forward', needsHandover: true, apiUrl: undefined } },
  due: { policy: { warnAgeMs: 1 }, drill: { time: ago(1), passed: false }, damageFoundAt: ago(1) },
  log: { changeLog: { unusable: 'gap', mismatch: 'hash' }, follower: { storedUntil: ago(9), maxLagMs: 1 } },
  held: {
    holds: [
      { ...hold, id: 'key-loss/a', isSilenced: false },
      { ...hold, id: 'key-loss/b' },
      { ...hold, id: 'key-loss/c', needsOwner: true },
    ],
  },
  hosts: {
    policy: { hostCount: 3 },
    lacksHostFiles: true,
    readiness: {
      obstacles: [],
      readyHosts: [],
      members: (['down', 'not-installed', 'departed'] as const).map((fault) => ({
        fault,
        host: fault,
        memberId: '1',
        since: ago(9),
        at: ago(1),
      })),
    },
  },
};

/** Other components word these problems, and send them to the API. */
const REPORTED_CODES = [
  'restore.failed',
  'restore.stuck',
  'restore.refused',
  'change-log.gap',
  'request.refused',
  'thaw.failed',
] as const;

function listEveryProblem(): Problem[] {
  const evidence: Evidence = {
    clusters: Object.entries(CLUSTERS).map(([name, facts]) => ({
      name,
      store: 'main',
      policy: {},
      backups,
      ...facts,
    })),
    stores: [
      {
        name: 'main',
        error: failure,
        full: failure,
        unservedQueues: ['backups.main'],
        harmfulRules: ['A rule deletes it.'],
        locks: [{ cluster: 'old', until: ago(1) }],
        oldKeys: [{ cluster: 'inherited', retiresAt: ago(-60) }],
        failedTasks: [{ task: 'prune', message: 'It failed.' }],
        copies: [{ from: 'other', late: ['old'], failed: [{ cluster: 'old' }] }],
      },
    ],
  };
  const services = {
    hasFollower: false,
    outdatedKeys: [{ service: 'api', store: 'main', retiresAt: ago(1) }],
    failingChannels: [{ name: 'chat', error: failure }],
    configurationError: 'It is wrong.',
    reported: REPORTED_CODES.map((code) => ({
      code,
      since: ago(9),
      subject: 'a',
      cause: 'A.',
      remedy: 'B.',
    })),
  };
  const previous = { time: ago(60), problems: [], pending: [], unconfirmed: [] };
  return [
    { redisError: failure },
    { redisError: { ...failure, code: 'redis.full' } },
    { wasRedisEmptied: true },
    {},
  ].flatMap((redis) => {
    const list = listProblems({ ...evidence, services: { ...services, ...redis } }, { now, previous });
    return [...list.problems, ...list.pending];
  });
}

const PROBLEMS = listEveryProblem();
const API = 'https://backups.example.net';
const FROM_STORE: CommandAccess = { isFleet: true, store: '/store' };
const THROUGH_API: CommandAccess = { ...FROM_STORE, api: API };

const find = (code: string): Problem => PROBLEMS.find((problem) => problem.code === code)!;
const formatText = (problem: Problem, access: CommandAccess): string =>
  [problem.cause, ...Object.values<string | undefined>({ ...formatAdvice(problem, access) })].join('\n');
/** The commands that act on a cluster. `keys` creates the keys of the services. */
const listCommands = (text: string): string[] => text.match(/(?<!\/)etcd-kloset (?!keys )[^`\n]+/g) ?? [];

describe('the advice of a fleet', () => {
  it('is tested for every kind of problem', () => {
    expect(new Set(PROBLEMS.map(({ code }) => code))).toEqual(new Set(PROBLEM_CODES));
  });

  describe.each([
    ['from the store', FROM_STORE],
    ['through the API', THROUGH_API],
  ])('that restores %s', (_, access) => {
    it.each(PROBLEM_CODES)('has only commands that their reader or the platform team can run: %s', (code) => {
      for (const problem of PROBLEMS.filter((each) => each.code === code)) {
        const text = formatText(problem, access);
        const { forTeam = [], forPlatform = [] } = Object.groupBy(listCommands(text), (command) =>
          command.includes(` --api ${access.api} --cluster ${problem.clusters[0]}`)
            ? 'forTeam'
            : 'forPlatform',
        );
        expect(forTeam.filter((command) => /--store|--key-file/.test(command))).toEqual([]);
        for (const command of forPlatform)
          expect(command).toMatch(/ --store \/store .*--key-file identity\.txt$/);
        expect([text, /platform team runs/.test(text)]).toEqual([text, forPlatform.length > 0]);
        expect([text, text.includes('setup') && problem.clusters.join() !== 'hosts']).toEqual([text, false]);
      }
    });
  });

  it.each([
    ['etcd.mass-deletion', ['revert', 'write-back', 'confirm', 'recover']],
    ['etcd.data-lost', ['confirm', 'recover']],
    ['etcd.unavailable', ['recover']],
    ['name.ambiguous', ['confirm']],
    ['retention.stopped', ['confirm']],
    ['host.not-installed', ['confirm']],
    ['etcd.v2-keys', ['confirm']],
    ['encryption-key.missing', ['confirm']],
    ['policy.violated', []],
  ])('lets a team handle %s through the API with %j', (code, names) => {
    const commands = listCommands(formatText(find(code), THROUGH_API));
    expect(commands.flatMap((command) => (command.includes(API) ? command.split(' ')[1] : []))).toEqual(
      names,
    );
  });

  it('names the confirmation that a team can send without the owner key', () => {
    expect(formatAdvice(find('etcd.data-lost'), FROM_STORE).instructions).toContain(
      'POST /v1/clusters/lost/confirmations with {"incidents": ["new-cluster/b"]}',
    );
  });
});

describe("a team's problems", () => {
  const problems = toTeamProblems(PROBLEMS);

  it("begin with its own, and end with the installation's, which have no steps", () => {
    const firstOther = problems.findIndex(({ code }) => concernsPlatformTeam(code));
    expect(problems.slice(0, firstOther).map(({ code }) => code)).toContain('etcd.unavailable');
    expect(
      problems.slice(firstOther).filter(({ code, causedBy }) => !concernsPlatformTeam(code) && !causedBy),
    ).toEqual([]);
    for (const problem of problems.filter(({ code }) => concernsPlatformTeam(code)))
      expect({ ...formatAdvice(problem, THROUGH_API), action: problem.action }).toEqual({
        remedy: 'The platform team has to fix this.',
      });
  });

  it("name no cluster in the texts of the installation's, because it may be another team's", () => {
    const texts = problems.filter(({ code }) => concernsPlatformTeam(code)).map(({ cause }) => cause);
    expect(texts.filter((text) => text.includes('inherited'))).toEqual([]);
  });

  it('include every kind that affects several clusters or none among those of the installation', () => {
    const shared = PROBLEMS.filter(
      ({ code, clusters }) => clusters.length !== 1 && !REPORTED_CODES.some((each) => each === code),
    );
    expect(shared.filter(({ code }) => !concernsPlatformTeam(code))).toEqual([]);
  });
});

describe('the commands in a remedy without the services', () => {
  it.each([
    ['`etcd-kloset repair`', ['a b'], "`etcd-kloset repair --store 's3://b?region=x' --cluster 'a b'`"],
    ['`etcd-kloset locks extend`', ['a', 'b'], "`etcd-kloset locks extend --store 's3://b?region=x'`"],
    ['`etcd-kloset check --store /copy`', ['a'], '`etcd-kloset check --store /copy`'],
    ['`etcd-kloset setup`', ['a'], '`etcd-kloset setup`'],
  ])('name the place of their problem where that applies: %s', (text, clusters, completed) => {
    expect(completeCommands(text, { clusters }, { store: 's3://b?region=x' })).toBe(completed);
  });
});
