import { type Cluster } from '../api/clusters.ts';
import { inOrder, matches, needsOf } from './needs.ts';

const NOW = Date.parse('2026-12-21T12:00:00Z');

interface Changes extends Partial<Omit<Cluster, 'status'>> {
  readonly status?: Partial<Cluster['status']>;
}

function snapshot(hoursAgo: number, proof: 'proven' | 'unproven' | 'mismatch' = 'proven') {
  const time = new Date(NOW - hoursAgo * 3_600_000).toISOString();
  return { id: `of-${time}`, time, revision: 7, proof, ageSeconds: hoursAgo * 3600 };
}

function cluster(name: string, { status, ...changes }: Changes = {}): Cluster {
  return {
    ...{
      name,
      store: 'main',
      endpoints: [],
      onlyEndpoints: false,
      labels: {},
      proof: 'cluster',
      requireProof: false,
    },
    ...{ origin: 'configuration', version: 1, objectiveSeconds: 7200 },
    schedule: { cron: '0 * * * *', timeZone: 'UTC', jitterSeconds: 0, paused: false },
    ...changes,
    status: { newest: snapshot(1), newestProven: snapshot(1), objective: 'met', snapshots: 9, ...status },
  } as Cluster;
}

const failed = {
  ...{ code: 'etcd.unreachable', message: 'No endpoint answered.', advice: 'Check the firewall.' },
  ...{ job: '6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10', at: new Date(NOW).toISOString() },
};
const paused = { cron: '0 * * * *', timeZone: 'UTC', jitterSeconds: 0, paused: true };
const missed = { newest: snapshot(5), newestProven: snapshot(5), objective: 'missed' } as const;
const whatsOf = (changes: Changes): string[] => needsOf(cluster('prod', changes)).map(({ what }) => what);

describe('what a cluster needs', () => {
  it('is nothing as long as proven backups come, and drills pass', () => {
    expect(whatsOf({})).toEqual([]);
    expect(
      whatsOf({ status: { drill: { snapshot: 'x', at: '2026-12-20T00:00:00Z', passed: true } } }),
    ).toEqual([]);
  });

  it('is a backup when its objective is missed, with the reason that is known best', () => {
    const whyOf = (changes: Changes): string => needsOf(cluster('prod', changes))[0]!.why;
    expect(needsOf(cluster('prod', { status: { ...missed, failed } }))).toEqual([
      { what: 'overdue', why: 'No endpoint answered.', advice: 'Check the firewall.' },
    ]);
    expect(whyOf({ status: missed, schedule: paused })).toMatch(/paused/);
    expect(whyOf({ status: missed, schedule: undefined })).toMatch(/No schedule/);
    expect(whyOf({ status: { ...missed, newest: snapshot(1, 'unproven') } })).toMatch(/not proven/);
    expect(whyOf({ status: missed })).toMatch(/No backup came/);
  });

  it('is a follower where what is written is not stored any more', () => {
    const followed = { revision: 7, until: '2026-12-21T11:00:00Z', behindSeconds: 3600 };
    expect(whatsOf({ status: { followed: { ...followed, late: true } } })).toEqual(['behind']);
    expect(whatsOf({ status: { followed: { ...followed, late: false } } })).toEqual([]);
  });

  it('is told while the objective is still met', () => {
    expect(whatsOf({ status: { failed, atRisk: true } })).toEqual(['failed']);
    expect(whatsOf({ status: { atRisk: true } })).toEqual(['due']);
    expect(whatsOf({ schedule: paused })).toEqual(['paused']);
    expect(whatsOf({ status: { newest: snapshot(0, 'unproven') } })).toEqual(['unproven']);
    expect(
      whatsOf({ status: { newest: undefined, newestProven: undefined, objective: 'unknown', snapshots: 0 } }),
    ).toEqual(['empty']);
  });

  it('is never nothing where no proven snapshot is known', () => {
    for (const objective of ['unknown', 'none'] as const) {
      const none = { newest: undefined, newestProven: undefined, objective };
      expect(whatsOf({ status: { ...none, snapshots: undefined } })).toEqual(['unknown']);
      expect(whatsOf({ status: none })).toEqual(['empty']);
      expect(whatsOf({ status: { ...none, newest: snapshot(1) } })).toEqual(['incomplete']);
    }
  });

  it('is a backup where its newest snapshot has lost something', () => {
    expect(whatsOf({ status: { newest: snapshot(0) } })).toEqual(['incomplete']);
  });

  it('is somebody who looks at an alarm of etcd, however good its backup is', () => {
    const newest = { ...snapshot(1), alarms: ['NOSPACE'] };
    expect(needsOf(cluster('prod', { status: { newest } }))).toMatchObject([
      { what: 'alarm', why: expect.stringContaining('NOSPACE') as string },
    ]);
  });

  it('says where a schedule is resumed', () => {
    for (const status of [{}, missed]) {
      const adviceOf = (origin: Cluster['origin']) =>
        needsOf(cluster('prod', { origin, schedule: paused, status }))[0]!.advice;
      expect(adviceOf('configuration')).toMatch(/configuration file/);
      expect(adviceOf('store')).toMatch(/page of the cluster/);
    }
  });

  it('is all that ails it, the worst first', () => {
    const drill = { snapshot: 'x', at: '2026-12-20T00:00:00Z', passed: false };
    expect(whatsOf({ status: { ...missed, newest: snapshot(1, 'mismatch'), drill } })).toEqual([
      'overdue',
      'mismatch',
      'drill',
    ]);
  });
});

describe('clusters in a list', () => {
  const judged = [
    cluster('prod-10'),
    cluster('prod-9', { status: { newest: snapshot(2), newestProven: snapshot(2) } }),
    cluster('late', { status: missed }),
    cluster('slow', { status: { atRisk: true } }),
    cluster('new', {
      status: { newest: undefined, newestProven: undefined, objective: 'unknown', snapshots: 0 },
    }),
  ].map((each) => ({ cluster: each, needs: needsOf(each) }));
  const names = (order?: Parameters<typeof inOrder>[1]): string[] =>
    inOrder(judged, order).map((each) => each.cluster.name);

  it('come by what they need, by name as people count, or by the age of their backup', () => {
    expect(names()).toEqual(['late', 'slow', 'new', 'prod-9', 'prod-10']);
    expect(names('name')).toEqual(['late', 'new', 'prod-9', 'prod-10', 'slow']);
    expect(names('backup')).toEqual(['new', 'late', 'prod-9', 'prod-10', 'slow']);
  });

  it('are found by each word of a search: in their name, store or labels', () => {
    const shop = cluster('eu-1', { labels: { team: 'Shop', tier: 'prod' } });
    for (const search of ['', 'EU', 'shop main', 'team=shop prod']) expect(matches(shop, search)).toBe(true);
    for (const search of ['us', 'team=pay', 'eu us']) expect(matches(shop, search)).toBe(false);
  });
});
