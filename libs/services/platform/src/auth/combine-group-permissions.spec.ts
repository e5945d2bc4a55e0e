import { listRoles } from '../config/principal.ts';
import { hasRole } from './authorize.ts';
import { combineGroupPermissions } from './combine-group-permissions.ts';

describe('combineGroupPermissions', () => {
  it('gives a person the operator and reader roles of two groups, with the reader’s limits', () => {
    const person = combineGroupPermissions('ann', [
      { role: 'reader', keyPrefixes: ['/registry/configmaps/'] },
      { role: 'operator' },
      { role: 'reader', showSecrets: true },
    ]);
    expect([hasRole(person, 'operator'), hasRole(person, 'reader'), hasRole(person, 'admin')]).toEqual([
      true,
      true,
      false,
    ]);
    expect(person).toMatchObject({ keyPrefixes: ['/registry/configmaps/'], showSecrets: undefined });
  });

  it('never extends a role to clusters that its group does not cover', () => {
    const redAdmin = { role: 'admin', clusters: { team: 'red' }, secretsFolder: 'red' } as const;
    const viewer = combineGroupPermissions('ann', [{ role: 'viewer' }, redAdmin]);
    expect([listRoles(viewer), viewer.clusters]).toEqual([['viewer'], undefined]);
    const admin = combineGroupPermissions('ann', [
      { role: 'viewer', clusters: { team: 'red' } },
      redAdmin,
      { role: 'reader' },
    ]);
    expect(listRoles(admin)).toEqual(['admin', 'viewer']);
    expect(admin).toMatchObject({ clusters: { team: 'red' }, secretsFolder: 'red' });
  });
});
