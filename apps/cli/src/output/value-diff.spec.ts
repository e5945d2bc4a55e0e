import { parseObjectKey, createDecryptor } from '@etcd-kloset/kubernetes';
import { decryptAndDecodeValue, type ReadValue } from '@etcd-kloset/inspect';
import { diffValueLines, formatAsKubectlNameOrKey } from './value-diff.ts';

const opener = createDecryptor([]);

function value(of: string | Uint8Array | object): ReadValue {
  const bytes = Buffer.from(typeof of === 'string' || of instanceof Uint8Array ? of : JSON.stringify(of));
  return { bytes, content: decryptAndDecodeValue(Buffer.from('/registry/x'), bytes, opener) };
}
const changed = (
  before: Parameters<typeof value>[0],
  after: Parameters<typeof value>[0],
): readonly string[] => diffValueLines(value(before), value(after));

describe('the diff of a value', () => {
  it('shows the path of the changed field for a Kubernetes object', () => {
    const deployment = (image: string, port: number): object => ({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web', resourceVersion: image },
      spec: {
        replicas: 3,
        template: {
          spec: {
            containers: [
              { name: 'proxy', image: 'proxy:1', command: ['run', '-v', '--all'] },
              { name: 'web', image, ports: [{ containerPort: port }] },
            ],
          },
        },
      },
    });
    expect(changed(deployment('web:1', 80), deployment('web:2', 80))).toEqual([
      '@@ spec.template.spec.containers',
      '         - -v',
      '         - --all',
      '       - name: web',
      '-        image: web:1',
      '+        image: web:2',
      '         ports:',
      '         - containerPort: 80',
    ]);
    expect(changed(deployment('web:1', 80), deployment('web:1', 81))[0]).toBe(
      '@@ spec.template.spec.containers.ports',
    );
  });

  it('compares text line by line, and indents JSON first', () => {
    expect(changed('a\nb\nc', 'a\nB\nc')).toEqual(['@@ line 2', ' a', '-b', '+B', ' c']);
    expect(changed('a\n', 'a')).toEqual(['@@ line 1', '-a', '+a', '\\ No newline at end of file']);
    expect(changed('{"a":1,"b":[2]}', '{"a":1,"b":[3]}')).toEqual([
      '@@ line 4',
      ' {',
      '   "a": 1,',
      '   "b": [',
      '-    2',
      '+    3',
      '   ]',
      ' }',
    ]);
    const long = '{"id":12345678901234567891,"b":';
    expect(changed(`${long}1}`, `${long}2}`)).toContain('   "id": 12345678901234567891,');
    expect(changed('{"a":1}', '{"a": 1}')).toEqual(['@@ line 1', '-{"a":1}', '+{"a": 1}']);
  });

  it('shows only the changed part of a long line', () => {
    const long = 'x'.repeat(100_000);
    const [, before, after] = changed(`${long}old${long}`, `${long}new${long}`);
    expect(before).toMatch(/^-…x+oldx+… \(200003 characters\)$/);
    expect(after).toMatch(/^\+…x+newx+… \(200003 characters\)$/);
    expect(before!.length).toBeLessThan(500);
  });

  it('shows size and digest of binary data, and the key that an encrypted value needs', () => {
    expect(changed(Buffer.of(0, 1), 'k8s:enc:aescbc:v1:key1:..')).toEqual([
      '@@ line 1',
      '-2 B, SHA-256 b413f47d13ee2fe6c845b2ee141af81de858df4ec549a58b7970bb96645bc8d2',
      '-Binary data.',
      expect.stringMatching(/^\+25 B, SHA-256 /),
      '+The value is encrypted with the aescbc key "key1".',
    ]);
  });

  it('shows the whole value if it was added or removed', () => {
    expect(diffValueLines(undefined, value('a\nb'))).toEqual(['+a', '+b']);
    expect(diffValueLines(value('a\nb\n'), undefined)).toEqual(['-a', '-b']);
  });
});

it.each([
  ['/registry/deployments/shop/web', 'deployments/web -n shop'],
  ['/registry/example.com/widgets/one', 'widgets.example.com/one'],
  ['/registry/configmaps/shop/a\nremoved pods/b', '/registry/configmaps/shop/a\\x0aremoved pods/b'],
  ['/app/a\u001b', '/app/a\\x1b'],
])('the key %j is displayed as %s', (key, name) => {
  expect(formatAsKubectlNameOrKey(key, parseObjectKey(key, ['/registry/']))).toBe(name);
});
