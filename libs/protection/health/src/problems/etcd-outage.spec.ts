import { API_REPORTER, findEtcdOutage } from './etcd-outage.ts';

describe('members that belong to different clusters', () => {
  const obstacle = {
    host: API_REPORTER,
    code: 'etcd.different-clusters',
    message: 'cp1:2379 belongs to cluster a7, but cp3:2379 to cluster 10.',
    since: '2027-01-05T13:31:00.000Z',
    at: '2027-01-05T13:32:30.000Z',
  };

  it('are an outage that names the loss of data, and leads to a recovery', () => {
    expect(findEtcdOutage([obstacle], ['cp1', 'cp2', 'cp3'])).toMatchObject({
      code: 'etcd.unavailable',
      cause: expect.stringMatching(/lost their data: cp1:2379 belongs.*were cp1, cp2/) as string,
      remedy: expect.stringContaining('`recover`') as string,
    });
  });

  it('are a wrong setting if a host reports them, because it connects only to its own member', () => {
    expect(findEtcdOutage([{ ...obstacle, host: 'cp1' }])).toBeUndefined();
  });
});
