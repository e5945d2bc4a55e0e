import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { type KubeTarget, loadKubeTarget, readDataOrFile } from './kubeconfig.ts';

const folder = temporaryFolder();

const KUBECONFIG = `current-context: Zürich\r
contexts: [{ name: Zürich, context: { cluster: prod } }]\r
clusters: [{ name: prod, cluster: { server: 'https://127.0.0.1:6443' } }]\r
`;

function save(name: string, bytes: Uint8Array): string {
  writeFileSync(path.join(folder, name), bytes);
  return path.join(folder, name);
}

const load = (file: string): KubeTarget =>
  loadKubeTarget(file, undefined, (_, message) => new Error(message));

it.each(['utf8', 'utf16le'] as const)(
  'a kubeconfig and its files may be in %s with a byte-order mark',
  (encoding) => {
    expect(load(save('config', Buffer.from(`\ufeff${KUBECONFIG}`, encoding)))).toMatchObject({
      context: 'Zürich',
      cluster: { server: 'https://127.0.0.1:6443' },
    });
    expect(readDataOrFile(undefined, save('token', Buffer.from('\ufeffsecret', encoding)))).toBe('secret');
  },
);

it('a kubeconfig in UTF-16 without a byte-order mark is rejected by name', () => {
  const file = save('config', Buffer.from(KUBECONFIG, 'utf16le'));
  expect(() => load(file)).toThrow(`the kubeconfig ${file} `);
});
