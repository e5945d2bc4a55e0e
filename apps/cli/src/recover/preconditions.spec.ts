import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Journal } from './journal.ts';
import {
  withHostLock,
  countRestoredBytes,
  parseMountPoints,
  requirePlanNotYetUsed,
  requireSpace,
} from './preconditions.ts';
import { serializePlan, type RecoveryPlan } from './recovery-plan.ts';

it('lets only one recovery run on a host at a time', async () => {
  const files = { root: tmpdir() };
  let ran = 0;
  const other = (): Promise<number> => Promise.resolve(++ran);
  await withHostLock(files, async () => {
    await expect(withHostLock(files, other)).rejects.toMatchObject({ code: 'recover.under-way' });
    await withHostLock({ root: '/usr' }, other);
  });
  expect(ran).toBe(1);
  expect(await withHostLock(files, other)).toBe(2);
});

const plan: RecoveryPlan = {
  ...{ store: 's', cluster: 'c', snapshot: '1', revision: 1, isEarlier: false, bumpRevision: 0, token: 't' },
  ...{ madeAt: 'x', madeOn: 'a', members: new Map([['a', ['http://a:2380']]]) },
};
const last = (state: Journal['state'], done: readonly string[], token = 't'): Journal =>
  ({ state, done, plan: serializePlan({ ...plan, token }) }) as unknown as Journal;

it.each([
  ['a host that was never recovered', undefined],
  ['a host that undid a different recovery', last('undone', ['start'], 'other')],
  ['a host that undid this recovery before etcd had started', last('undone', ['stop'])],
])('accepts a plan on %s', (_, journal) => {
  expect(() => requirePlanNotYetUsed(plan, journal)).not.toThrow();
});

it.each([
  ['was already recovered with this plan', last('done', ['start'])],
  ['cannot use the plan again', last('undone', ['start'])],
])('rejects a plan if the host %s', (message, journal) => {
  expect(() => requirePlanNotYetUsed(plan, journal)).toThrow(message);
});

it('parses mount points, including those with spaces', () => {
  const info =
    '22 1 0:21 / /proc rw,relatime - proc proc rw\n' +
    '30 1 8:1 / /var/lib/etcd/member/wal rw shared:1 - ext4 /dev/sdb1 rw\n' +
    '31 1 8:2 / /srv/my\\040disk rw - ext4 /dev/sdc1 rw\n';
  expect(parseMountPoints(info)).toEqual(['/proc', '/var/lib/etcd/member/wal', '/srv/my disk']);
});

const holding = (bytes: number) => ({ buckets: [{ name: 'key', rows: 1, bytes, sequence: '0' }] });

it("refuses a recovery if etcd's disk is too small, even if the data directory does not exist yet", async () => {
  const folder = path.join(tmpdir(), 'no', 'such', 'folder');
  await expect(requireSpace(folder, countRestoredBytes(holding(1e18)))).rejects.toThrow(
    /free, but the recovery needs/,
  );
  await expect(requireSpace(folder, countRestoredBytes(holding(1)))).resolves.toBeUndefined();
});
