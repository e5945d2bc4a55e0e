import { WatchBacklog } from './watch-backlog.ts';

describe('the backlog of a watch', () => {
  let now: number;
  let backlog: WatchBacklog;

  beforeEach(async () => {
    now = 0;
    jest.spyOn(performance, 'now').mockImplementation(() => now);
    backlog = new WatchBacklog();
    await backlog.extend(() => Promise.resolve(100n));
  });
  afterEach(() => jest.restoreAllMocks());

  it('ends with the revision that etcd had, if the follower catches up quickly', () => {
    now = 500;
    expect([backlog.includes(100), backlog.needsExtension(100)]).toEqual([true, false]);
    now = 60_000;
    expect([backlog.includes(101), backlog.needsExtension(101)]).toEqual([false, false]);
  });

  it('grows by the revisions that were written while the follower caught up slowly', async () => {
    now = 30_000;
    backlog.recordReport(400, 1000);
    expect([backlog.needsExtension(99), backlog.needsExtension(100)]).toEqual([false, true]);
    await backlog.extend(() => Promise.resolve(410n));
    expect([backlog.includes(410), backlog.includes(411)]).toEqual([true, false]);
  });

  it('begins again when a reported revision takes seconds to arrive', () => {
    now = 60_000;
    backlog.recordReport(400, 1000);
    expect([backlog.includes(300), backlog.needsExtension(300)]).toEqual([false, false]);
    now += 1500;
    expect([backlog.includes(301), backlog.needsExtension(301)]).toEqual([true, true]);
    expect(backlog.includes(401)).toBe(false);
  });
});
