import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  listSingleMemberWarnings,
  checkDataDirOptions,
  type DataDirOptions,
  collectDataDirNotices,
  requireCompatibleTool,
  resolveRestoreOptions,
} from './plan-data-dir.ts';
import { type RestoreTool } from './find-and-run-etcdutl.ts';

type Summary = OpenedSnapshot['summary'];

const summaryWith = (version: string, keys = 0): Summary =>
  ({
    id: '20261124t203716661z-e0c66143',
    encoding: 'rows',
    etcd: {
      version,
      members: [{ id: 'a', name: 'm1', learner: false, peerUrls: ['http://a:1'] }],
      alarms: [],
    },
    kubernetes: keys === 0 ? undefined : { keys, encrypted: [] },
  }) as unknown as Summary;

const sampleTool = (version: string, program: RestoreTool['program'] = 'etcdutl'): RestoreTool => ({
  path: `/usr/bin/${program}`,
  program,
  version,
  canBumpRevision: true,
});

function collectNotices(
  summary: Summary,
  options: Omit<DataDirOptions, 'dataDir'> = {},
  tool = sampleTool('3.5.16'),
): { readonly warnings: string; readonly notes: string } {
  const { warnings, notes } = collectDataDirNotices(
    summary,
    options,
    resolveRestoreOptions({ summary }, options),
    tool,
  );
  return { warnings: warnings.join('\n'), notes: notes.join('\n') };
}

describe('the notices before a data directory is created', () => {
  it('explain that a member of a running cluster is replaced without a restore', () => {
    const { notes } = collectNotices(summaryWith('3.5.16', 5));
    expect(notes).toMatch(/member remove.*member add.*empty data directory/);
    expect(notes).toContain('a restore creates a new cluster');
  });

  it('name the token that all other members need, and say where a later member gets it', () => {
    const initialCluster = 'm1=http://a:1,m2=http://b:1';
    const { warnings } = collectNotices(summaryWith('3.5.16'), { name: 'm2', initialCluster });
    expect(warnings).toMatch(
      /token 20261124t203716661z-e0c66143-[0-9a-f]{8}: all other members need the same/,
    );
    expect(warnings).toMatch(/restored before.*pass its --initial-cluster-token/);
    const reported = { name: 'm2', initialCluster, initialClusterToken: 'x' };
    expect(collectNotices(summaryWith('3.5.16'), reported).warnings).toBe('');
    expect(collectNotices(summaryWith('3.5.16')).warnings).toBe('');
  });

  it('name the etcd release to upgrade through after etcdctl 3.4, which keeps removed members', () => {
    const tool = sampleTool('3.4.27', 'etcdctl');
    expect(collectNotices(summaryWith('3.4.27'), {}, tool).notes).toMatch(
      /upgrade to etcd 3\.6, run 3\.5\.26 or later/,
    );
    expect(collectNotices(summaryWith('3.5.16'), { bumpRevision: 5 }).notes).toBe('');
  });
});

describe('an etcdutl that is older than the snapshot', () => {
  it('is rejected from 3.6 on, because the matching etcd would not start', () => {
    const tooOld = expect.objectContaining({ code: 'restore.etcdutl-too-old' }) as Error;
    expect(() => requireCompatibleTool(summaryWith('3.7.0'), undefined, sampleTool('3.6.16'))).toThrow(
      tooOld,
    );
    // The cluster version counts, not the release of an individual member.
    expect(() => requireCompatibleTool(summaryWith('3.6.1'), '3.7.0', sampleTool('3.6.16'))).toThrow(tooOld);
    expect(() => requireCompatibleTool(summaryWith('3.7.0'), '3.6.0', sampleTool('3.6.16'))).not.toThrow();
    expect(() => requireCompatibleTool(summaryWith('3.6.1'), undefined, sampleTool('3.7.0'))).not.toThrow();
  });

  it('is accepted with a warning before 3.6, which does not check the version', () => {
    expect(() => requireCompatibleTool(summaryWith('3.7.0'), '3.7.0', sampleTool('3.5.16'))).not.toThrow();
    expect(collectNotices(summaryWith('3.7.0')).warnings).toMatch(/newer than this etcdutl \(3\.5\.16\)/);
  });
});

const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;

describe('checkDataDirOptions', () => {
  it.each([
    ['no options', {}],
    ['a cluster of one member without its name', { initialCluster: 'm1=http://a:1' }],
    [
      'several members and the name of this one',
      { initialCluster: 'm1=http://a:1,m2=http://b:1', name: 'm2' },
    ],
    [
      'the same URLs in another order',
      { initialCluster: 'm1=http://a:1,m1=http://a:2', initialAdvertisePeerUrls: 'http://a:2,http://a:1' },
    ],
    ['a revision to bump by', { bumpRevision: 5 }],
    ['a revision to bump by, marked compacted', { bumpRevision: 5, markCompacted: true }],
    ['no bump', { bumpRevision: 0, markCompacted: false }],
  ])('accepts %s', (_, options) => {
    expect(() => checkDataDirOptions(options)).not.toThrow();
  });

  it.each([
    [
      'several members without a name',
      { initialCluster: 'm1=http://a:1,m2=http://b:1' },
      'restore.bad-member',
    ],
    [
      'a member that is not in the cluster',
      { initialCluster: 'm1=http://a:1', name: 'x' },
      'restore.bad-member',
    ],
    [
      'URLs that are not those of the member',
      { initialCluster: 'm1=http://a:1', initialAdvertisePeerUrls: 'http://b:1' },
      'restore.bad-member',
    ],
    ['a bump that is not marked compacted', { bumpRevision: 5, markCompacted: false }, 'restore.bad-bump'],
    ['marking as compacted without a bump', { bumpRevision: 0, markCompacted: true }, 'restore.bad-bump'],
    ['a bump below zero', { bumpRevision: -1 }, 'restore.bad-bump'],
    ['a bump beyond the safe integer range', { bumpRevision: 2 ** 60 }, 'restore.bad-bump'],
  ])('rejects %s', (_, options, code) => {
    expect(() => checkDataDirOptions(options)).toThrow(withCode(code));
  });
});

describe('restoring a single member', () => {
  const summaryWith = (learners: readonly boolean[]) => ({
    etcd: {
      members: learners.map((learner, at) => ({ id: String(at), name: `m${at}`, learner, peerUrls: [] })),
      alarms: [],
    },
  });

  it('warns if the cluster had several voters and --initial-cluster is not given', () => {
    expect(listSingleMemberWarnings(summaryWith([false, false, false]), {})).toEqual([
      expect.stringMatching(/had 3 voting members.*--initial-cluster/),
    ]);
    expect(listSingleMemberWarnings(summaryWith([false, true]), {})).toEqual([]);
    expect(listSingleMemberWarnings(summaryWith([]), {})).toEqual([]);
    expect(
      listSingleMemberWarnings(summaryWith([false, false]), { initialCluster: 'm1=http://a:1' }),
    ).toEqual([]);
  });
});
