import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type AttachedFile } from './read-attachments.ts';
import { buildStaticPodArchive } from './static-pod-archive.ts';

const file = (name: string, content: string, mode = 0o600): AttachedFile => ({
  name: `etc/kubernetes/${name}`,
  bytes: Buffer.from(content),
  mode,
  wholePath: true,
});

describe('the archive of static pods', () => {
  it('can be extracted as cluster-restore.sh does it, with long names and modes intact', async () => {
    const long = `static-pod-resources/kube-apiserver-pod-10/secrets/${'encryption-config-'.repeat(4)}10/${'x'.repeat(60)}`;
    const files = [
      file('static-pod-resources/etcd-pod-3/etcd-pod.yaml', 'kind: Pod', 0o644),
      file(long, 'y'.repeat(513)),
      file('static-pod-resources/etcd-pod-3/empty', ''),
      file(`static-pod-resources/${'x'.repeat(101)}`, 'needs a pax header'),
      file('pki/ca.key', 'not of a static pod'),
    ];
    const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-archive-'));
    try {
      const input = (await buildStaticPodArchive(files))!;
      execFileSync('tar', ['-C', folder, '-xzf', '-', 'static-pod-resources'], { input });
      for (const { name, bytes, mode } of files.slice(0, -1)) {
        const written = path.join(folder, name.replace('etc/kubernetes/', ''));
        expect(readFileSync(written).equals(bytes)).toBe(true);
        expect(statSync(written).mode & 0o777).toBe(mode);
      }
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it('is undefined when no OpenShift files were attached', async () => {
    expect(await buildStaticPodArchive([file('pki/ca.key', 'x')])).toBeUndefined();
  });
});
