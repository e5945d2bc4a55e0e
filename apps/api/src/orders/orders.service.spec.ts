import { type Principal } from '@etcd-kloset/platform';
import { releasesRestorePoints } from './orders.service.ts';

const withRole = (role: Principal['role']): Principal => ({
  name: 'caller',
  role,
  clusters: undefined,
  secretsFolder: undefined,
});

describe('a confirmation', () => {
  it('releases the restore points for an administrator, also one who has several roles', () => {
    expect(releasesRestorePoints(withRole('admin'))).toBe(true);
    expect(releasesRestorePoints(withRole(['reader', 'admin']))).toBe(true);
  });

  it('keeps them for other roles, and on request', () => {
    expect(releasesRestorePoints(withRole(['reader', 'operator']))).toBe(false);
    expect(releasesRestorePoints(withRole(['admin']), true)).toBe(false);
  });
});
