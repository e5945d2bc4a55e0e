import { type AttachedFiles } from './attached-files.ts';
import { describeOutdatedHostFiles, findOutdatedHostFiles } from './upgrade-rollback.ts';

const manifest = {
  name: 'etc/kubernetes/manifests/kube-apiserver.yaml',
  bytes: Buffer.from(
    '# image: example.net/kube-apiserver:v1.34.3\nimage: example.net/kube-apiserver:v1.32.4',
  ),
};
const attachedFiles = {
  readHostFiles: () =>
    Promise.resolve({ summary: { id: 'first', time: '2026-03-01T10:00:00Z' }, files: [manifest] }),
} as unknown as AttachedFiles;

describe('the host files of blank hosts', () => {
  it('are named with their date and version if the data is from another one', async () => {
    expect(describeOutdatedHostFiles((await findOutdatedHostFiles(attachedFiles, '1.34.3'))!)).toMatch(
      /from Kubernetes 1\.34\.3, but the host files of 2026-03-01 10:00.* are from 1\.32\.4/,
    );
  });

  it.each(['1.32.4', undefined])('are not outdated if the version of the data is %s', async (version) => {
    expect(await findOutdatedHostFiles(attachedFiles, version)).toBeUndefined();
  });
});
