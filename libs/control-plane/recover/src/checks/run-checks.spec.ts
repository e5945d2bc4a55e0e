import { type CheckedHost, pollChecksUntilPassOrTimeout } from './run-checks.ts';

const note = jest.fn();

/** Returns the result of the etcd check on a host without Kubernetes, whose last member answers only at the second attempt. */
async function checkSlowMember(isEtcdStarting: boolean): Promise<string | undefined> {
  const statuses = ['failed', 'passed'];
  const probes = {
    findKubernetes: () => Promise.resolve(undefined),
    listBackupUnits: () => Promise.resolve([]),
    checkEtcd: () =>
      Promise.resolve({ check: { name: 'etcd', status: statuses.shift(), detail: 'HTTP 403' } }),
  };
  const host = { name: 'cp1', probes, member: { name: 'cp1' } } as unknown as CheckedHost;
  const context = {
    report: { note },
    signal: new AbortController().signal,
  };
  const request = {
    hosts: [host],
    leftBehind: [],
    cluster: undefined,
    startsBackup: false,
    timeoutMs: undefined,
  };
  const [etcd] = await pollChecksUntilPassOrTimeout({ ...request, isEtcdStarting }, context);
  return etcd?.status;
}

describe('the checks of an etcd without Kubernetes', () => {
  it('run once if the members have already served', async () => {
    expect(await checkSlowMember(false)).toBe('failed');
  });

  it('wait for a member that is still starting, without showing its errors', async () => {
    expect(await checkSlowMember(true)).toBe('passed');
    expect(note).toHaveBeenLastCalledWith('waiting for the etcd check');
  });
});
