import { createStoreCheck } from '../service/readiness-checks.ts';
import { createSecretPathRedactor } from './redact-secret-paths.ts';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';

const names = createSecretPathRedactor(
  buildConfigurationFromObject({
    secrets: { folder: '/secrets' },
    stores: {
      main: { url: '/backups', writerKeyFile: '/keys/writer' },
      far: { url: 'sftp://a@b/c', writerKeyFile: '/keys/writer.far', sftp: { passwordFile: '/keys/sftp' } },
    },
    clusters: {
      prod: {
        store: 'main',
        endpoints: ['a:1'],
        tls: { caFile: '/pki/ca (new).crt' },
        attach: ['/host/pki'],
      },
    },
    webhooks: [{ name: 'w', url: 'https://w', secretFile: '/keys/webhook' }],
  }),
);

describe('paths of secret files', () => {
  it.each([
    ['The file /keys/writer cannot be read.', 'The file [stores.main.writerKeyFile] cannot be read.'],
    [
      'the attachment /host/pki/ca.key cannot be read',
      'the attachment [clusters.prod.attach] cannot be read',
    ],
    ["open '/keys/writer.far'", "open '[stores.far.writerKeyFile]'"],
    ['/pki/ca (new).crt, /keys/webhook', '[clusters.prod.tls.caFile], [webhooks.w.secretFile]'],
    ['no /keys/sftp: none', 'no [stores.far: password-file]: none'],
    ['The file /secrets/a/b holds nothing.', 'The file [a file in secrets.folder] holds nothing.'],
    ["stat '/secrets/a b/c'", "stat '[a file in secrets.folder]'"],
    ['/backups is full, /secretsauce too', '/backups is full, /secretsauce too'],
  ])('are hidden in: %s', (text, hidden) => {
    expect(names.redact({ errors: [{ text, more: undefined }], at: 1 })).toEqual({
      errors: [{ text: hidden }],
      at: 1,
    });
    const viewer = { name: 'v', role: 'viewer', clusters: undefined } as const;
    expect(names.redactUnlessAdmin(viewer, text)).toBe(hidden);
    expect(names.redactUnlessAdmin(undefined, text)).toBe(hidden);
    expect(names.redactUnlessAdmin({ ...viewer, role: 'admin' }, text)).toBe(text);
  });

  it('do not appear in /readyz, which needs no key', async () => {
    const error = { code: 'key.file-failed', message: 'The key file /keys/writer cannot be read' };
    const health = () =>
      Promise.resolve({ name: 'main', kind: 'local', healthy: false, ms: 1, error } as const);
    const check = createStoreCheck({ checkHealth: health }, 'main', names);
    await expect(check(new AbortController().signal)).rejects.toMatchObject({
      code: 'key.file-failed',
      message: 'The key file [stores.main.writerKeyFile] cannot be read',
    });
  });
});
