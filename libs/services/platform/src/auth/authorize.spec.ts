import { authorize, hasLabels, hasRole, maySeeCluster } from './authorize.ts';
import { type Principal, ROLES } from '../config/principal.ts';

const principal = (role: Principal['role'], clusters?: Principal['clusters']): Principal => ({
  name: 'x',
  role,
  clusters,
});

describe('the hierarchy of roles', () => {
  const may = {
    viewer: ['viewer'],
    requester: ['viewer', 'requester'],
    reader: ['viewer', 'reader'],
    operator: ['viewer', 'requester', 'operator'],
    admin: ['viewer', 'requester', 'operator', 'admin'],
  };

  it.each(ROLES.flatMap((has) => ROLES.map((needed) => [has, needed, may[has].includes(needed)] as const)))(
    'decides whether a %s has the permissions of a %s: %s',
    (has, needed, may) => {
      expect(hasRole(principal(has), needed)).toBe(may);
      const call = () => authorize(principal(has), needed);
      if (may) expect(call).not.toThrow();
      else expect(call).toThrow(expect.objectContaining({ code: 'auth.role-needed' }) as Error);
    },
  );
});

describe('limits by label', () => {
  const limited = principal('admin', { team: 'a', stage: 'prod' });

  it.each([
    [{ team: 'a', stage: 'prod', more: 'x' }, true],
    [{ team: 'a' }, false],
    [{ team: 'a', stage: 'test' }, false],
    [{}, false],
  ])("show a cluster only if it has all of the key's labels: %j", (labels, may) => {
    expect(maySeeCluster(limited, labels)).toBe(may);
    expect(maySeeCluster(principal('viewer'), labels)).toBe(true);
  });

  it('do not match inherited object properties', () => {
    expect(hasLabels({}, { constructor: String(Object) })).toBe(false);
  });

  it('hide a cluster before the role is checked', () => {
    const call = () => authorize(principal('viewer', { team: 'a' }), 'admin', { team: 'b' });
    expect(call).toThrow(expect.objectContaining({ code: 'auth.not-visible' }) as Error);
  });

  it('leave the decision to the role if they match', () => {
    const call = (role: Principal['role']) => () =>
      authorize(principal(role, { team: 'a' }), 'operator', { team: 'a' });
    expect(call('operator')).not.toThrow();
    expect(call('viewer')).toThrow(expect.objectContaining({ code: 'auth.role-needed' }) as Error);
  });
});
