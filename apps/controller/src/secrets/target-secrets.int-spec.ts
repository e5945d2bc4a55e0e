import { LegacySecrets } from '../clean-up-legacy-secrets.ts';
import { ROOT, useTestController } from '../spec-support/test-controller.ts';

describe('reconciling the Secrets of BackupTargets', () => {
  const controller = useTestController();

  it('keeps the stored credentials while a Secret is missing, and sends a renewed one', async () => {
    await controller.declare('web');
    await controller.reconcile();
    controller.kube.remove(ROOT);
    await controller.reopen();
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('SecretMissing');
    expect(controller.api.writes).toEqual(['new shop.web']);
    controller.kube.put(ROOT, { data: { password: btoa('renewed\n') } });
    await controller.reopen();
    await controller.reconcile();
    expect(controller.api.secrets.get('shop.web')?.credentials?.password).toBe('renewed');
  });

  it('attaches whole Secrets, and reports those that are missing', async () => {
    const pki = '/api/v1/namespaces/shop/secrets/pki';
    const attached = (): string[] =>
      controller.api.secrets
        .get('shop.web')!
        .attachments!.map(({ name, content }) => `${name}\n${atob(content)}`);
    const attach = [{ secretName: 'pki' }, { secretName: 'keys', optional: true }];
    await controller.declare('web', { attach });
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('SecretMissing');
    controller.kube.put(pki, {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/tls',
      data: { 'tls.key': 'a2V5' },
    });
    await controller.reopen();
    await controller.reconcile();
    await controller.reconcile();
    expect(controller.findCondition('web', 'Ready')).toMatchObject({
      status: 'True',
      message: expect.stringContaining('are not backed up: keys.') as string,
    });
    expect(attached()).toEqual([
      `shop.web.secrets.yaml
# There was no Secret keys.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
data:
  tls.key: a2V5
metadata:
  name: pki
  namespace: shop
`,
    ]);
    controller.kube.put(pki, { data: { 'tls.key': 'bmV3' } });
    await controller.reopen();
    await controller.reconcile();
    expect(attached()[0]).toContain('tls.key: bmV3');
    controller.kube.put(pki, { data: { 'tls.key': 'a'.repeat(1024 * 1024) } });
    await controller.reopen();
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('NoRoom');
    expect(attached()[0]).toContain('tls.key: bmV3');
    await controller.declare('web', { attach: [] });
    await controller.reconcile();
    expect(attached()).toEqual([]);
  });

  it('does not treat an inherited property such as __proto__ as a key of a Secret', async () => {
    await controller.declare('web', {
      auth: { user: 'root', password: { secretName: 'root', key: '__proto__' } },
    });
    await controller.declare('db');
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('SecretMissing');
    expect([...controller.api.registered.keys()]).toEqual(['shop.db']);
  });

  it('migrates a cluster of an earlier release in one write, and removes its copied files one round later', async () => {
    const labels = { 'etcd-kloset.io/declared-by': 'controller', 'etcd-kloset.io/declared-in': 'this one' };
    for (const name of ['shop.web', 'shop.web.stuck']) {
      const auth = { user: 'root', passwordFile: `declared/${name}.password` };
      await controller.api.putClusterDefinition(
        name,
        { store: 'main', endpoints: ['etcd.shop.svc:2379'], auth, labels },
        undefined,
      );
    }
    const copied = '/api/v1/namespaces/backups/secrets/declared-1';
    const files = ['shop.web.password', 'shop.web.secrets.yaml', 'shop.web.stuck.password'];
    controller.kube.put(copied, { data: Object.fromEntries(files.map((file) => [file, 'eA=='])) });
    const legacy = new LegacySecrets(controller.kube.client, controller.api, 'backups', [
      'declared-1',
      'declared-2',
    ]);
    await controller.declare('web', { schedule: { cron: '17 3 * * *' } });
    await controller.declare('web.stuck', { store: 'forbidden' });
    await controller.reconcile();
    expect(controller.api.writes.slice(2)).toEqual(['changed shop.web']);
    expect(controller.api.registered.get('shop.web')).toMatchObject({ schedule: { paused: false } });
    await legacy.removeMigratedEntries();
    expect(Object.keys(controller.kube.get(copied)!.data!)).toEqual(files);
    await legacy.removeMigratedEntries();
    expect(Object.keys(controller.kube.get(copied)!.data!)).toEqual(['shop.web.stuck.password']);
  });

  it('resends credentials that the services cannot decrypt', async () => {
    await controller.declare('web');
    await controller.reconcile();
    controller.api.answer = {
      reachable: false,
      members: [],
      errors: [],
      error: { code: 'credentials.unreadable', message: '' },
    };
    await controller.reopen();
    for (let round = 0; round < 4; round++) await controller.reconcile();
    expect(controller.api.writes).toEqual(['new shop.web', 'changed shop.web']);
  });
});
