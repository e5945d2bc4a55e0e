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
