import { type ClusterFacts, type DiagnosedHost } from './cluster-facts.ts';
import { diagnoseCluster } from './diagnose-cluster.ts';
import { type Diagnosis, formatDiagnosis } from './diagnosis.ts';

const NAMES = ['cp1', 'cp2', 'cp3'];
const identify = (name: string) => ({
  name,
  peerUrls: [`https://${name}:2380`],
  clientUrls: [`https://${name}:2379`],
});

interface Faults {
  readonly blank?: readonly string[];
  readonly damaged?: readonly string[];
  /** The members whose data was deleted, but whose etcd still answers. */
  readonly deleted?: readonly string[];
  /** The members whose database has no write. */
  readonly empty?: readonly string[];
  readonly stopped?: readonly string[];
  readonly expired?: readonly string[];
  readonly alarm?: string;
}

function diagnose(
  { blank = [], damaged = [], deleted = [], empty = [], stopped = [], expired = [], alarm }: Faults,
  facts: Partial<ClusterFacts> = {},
): Diagnosis {
  const running = NAMES.filter((name) => ![...blank, ...damaged, ...stopped].includes(name));
  const getRevision = (name: string): number => (empty.includes(name) ? 1 : 9);
  const members = NAMES.map((name) => ({
    ...identify(name),
    status: running.includes(name) ? { revision: getRevision(name) } : undefined,
  }));
  const cluster = {
    quorum: running.length > 1,
    members,
    alarms: alarm === undefined ? [] : [{ type: alarm }],
  };
  const hosts = NAMES.filter((name) => !blank.includes(name)).map((name) => ({
    name,
    member: { ...identify(name), kind: 'systemd', unit: 'etcd.service' },
    state: {
      data: [...damaged, ...deleted].includes(name)
        ? 'the database is truncated'
        : { revision: getRevision(name), members },
      cluster: running.includes(name) ? cluster : undefined,
      peer: { isRunning: { answer: running.includes(name) ? 'yes' : 'no' } },
      hasQuorum: { answer: running.includes(name) && cluster.quorum ? 'yes' : 'no' },
      isLogIntact: { answer: 'yes' },
      expiredCertificates: expired.includes(name) ? ['server.crt expired'] : [],
      fullDisks: [],
      etcdctl: 'etcdctl',
    },
  }));
  return diagnoseCluster({
    hosts: hosts as unknown as DiagnosedHost[],
    blankVoters: blank,
    otherVoters: [],
    backup: undefined,
    intrusion: undefined,
    isAsOf: false,
    fromMemberCommand: 'recover --from-member',
    suggestRejoin: (_, returning) => `recover --rejoin ${returning.join()}`,
    ...facts,
  });
}

const listProblems = (diagnosis: Diagnosis): string[] => diagnosis.map(({ problem }) => problem);

describe('an outage of a cluster that has a backup', () => {
  const backup = { revision: 5, newestWrite: undefined, command: 'recover latest' };
  const FROM_MEMBER = ['lost-quorum', 'member', 'recover --from-member'] as const;
  const FROM_SNAPSHOT = ['lost-data', 'snapshot', backup.command] as const;

  it.each<[title: string, faults: Faults, problem: string, remedy: string, command: string]>([
    ['two truncated databases beside a running member', { damaged: ['cp2', 'cp3'] }, ...FROM_MEMBER],
    ['stopped members with intact data', { stopped: NAMES }, ...FROM_MEMBER],
    ['members that have started empty', { empty: NAMES }, ...FROM_SNAPSHOT],
    ['emptied members that are stopped', { empty: NAMES, stopped: NAMES }, ...FROM_SNAPSHOT],
  ])('has one finding for %s', (_, faults, problem, remedy, command) => {
    const diagnosis = diagnose(faults, { backup });
    expect(diagnosis).toMatchObject([{ problem, remedy }]);
    expect(diagnosis[0]!.steps.at(-1)!.command).toBe(command);
  });
});

describe('a voter whose host is blank', () => {
  it('cannot return to the quorum, so the only step is the recovery from the survivor', () => {
    expect(diagnose({ blank: ['cp1', 'cp3'] })).toMatchObject([
      {
        detail: expect.stringMatching(/cp1 and cp3 have lost their data.*Too few members/) as string,
        steps: [{ command: 'recover --from-member' }],
      },
    ]);
  });

  it('is not needed for the quorum if the other members can start', () => {
    expect(formatDiagnosis(diagnose({ blank: ['cp3'], stopped: ['cp2'] }))).toMatch(
      /Nothing is lost if a majority[^]*On cp2, start etcd again/,
    );
  });

  it('is added again, and not rejoined, if the others serve', () => {
    expect(diagnose({ blank: ['cp3'] })).toMatchObject([
      { problem: 'broken-member', steps: [{ action: expect.stringContaining('member remove') as string }] },
    ]);
  });

  it('leaves only the backup if no other voter exists', () => {
    expect(diagnose({ blank: NAMES })).toMatchObject([
      { problem: 'lost-data', steps: [{ action: 'Recover from a backup of this cluster' }] },
    ]);
  });
});

describe('members that still answer after their data was deleted', () => {
  it.each<Faults>([{ deleted: NAMES }, { deleted: ['cp1', 'cp2'], damaged: ['cp3'] }, { deleted: ['cp2'] }])(
    'are neither healthy nor a source for a rejoin: %j',
    (faults) => {
      const diagnosis = diagnose(faults);
      expect(listProblems(diagnosis)).toEqual(['unknown']);
      expect(formatDiagnosis(diagnosis)).toMatch(/data cannot be read.* On cp2, [^]*run this command again/);
    },
  );
});

describe('the diagnosis of several faults', () => {
  it('lists a damaged member beside the expired certificate of another, and says that its renewal costs the quorum', () => {
    const diagnosis = diagnose({ damaged: ['cp3'], expired: ['cp2'] });
    expect(listProblems(diagnosis)).toEqual(['expired-certificate', 'broken-member']);
    expect(formatDiagnosis(diagnosis)).toMatch(
      /costs the quorum until etcd on cp2 runs[^]*restart[^]*--rejoin cp3$/,
    );
    expect(formatDiagnosis(diagnose({ expired: ['cp2'] }))).not.toContain('costs the quorum');
  });

  it("lets a host's fault explain only its own member", () => {
    expect(listProblems(diagnose({ stopped: ['cp2'], expired: ['cp2'] }))).toEqual(['expired-certificate']);
    expect(listProblems(diagnose({ stopped: ['cp2', 'cp3'], expired: ['cp2', 'cp3'] }))).toEqual([
      'expired-certificate',
      'expired-certificate',
    ]);
    expect(formatDiagnosis(diagnose({ stopped: ['cp2'], expired: ['cp2'], damaged: ['cp3'] }))).toMatch(
      /On cp2, server.crt expired[^]*no quorum.* On cp3, the database is truncated/,
    );
  });

  it('defragments only the members that answer', () => {
    expect(formatDiagnosis(diagnose({ alarm: 'NOSPACE' }))).toMatch(/all members:\n.* defrag --cluster\n/);
    expect(formatDiagnosis(diagnose({ alarm: 'NOSPACE', damaged: ['cp3'] }))).toMatch(
      /costs the quorum while it runs:\n.* defrag --endpoints https:\/\/cp2:2379\n[^]*--rejoin cp3/,
    );
  });

  it('does not wait for a quorum that cannot return', () => {
    expect(diagnose({ damaged: ['cp2', 'cp3'], stopped: ['cp1'] })).toMatchObject([
      { problem: 'lost-quorum', steps: [{ command: 'recover --from-member' }] },
    ]);
  });
});

describe('the diagnosis after an intrusion', () => {
  it('offers no other remedy during the alarm', () => {
    const intrusion = { problem: 'intrusion', detail: '', remedy: 'investigate', steps: [] } as const;
    expect(diagnose({ damaged: ['cp3'] }, { intrusion })).toMatchObject([
      intrusion,
      { problem: 'broken-member', steps: [] },
    ]);
  });

  it.each(['yes', 'no'] as const)('keeps the old hosts off with --as-of (running: %s)', (answer) => {
    const otherVoters = NAMES.map((name) => ({ name, isRunning: { answer } }));
    const text = formatDiagnosis(diagnose({}, { hosts: [], otherVoters, isAsOf: true }));
    expect(text).toContain('Power off cp1, cp2 and cp3');
    expect(text).not.toContain('in --ssh');
  });
});
