import { truncateSync } from 'node:fs';
import path from 'node:path';
import { resolveHostPath, readHostText } from './host-files.ts';
import { createTestHost } from './spec-support/test-host.ts';

describe('reading a host file', () => {
  it('rejects a file that is too large to be a configuration', async () => {
    using files = createTestHost({ 'etc/short.yaml': 'a: b', 'etc/long.yaml': 'a: b' });
    // The file is sparse, so it uses no disk space.
    truncateSync(path.join(files.root, 'etc/long.yaml'), 8 * 2 ** 30);
    expect(await readHostText(files, '/etc/short.yaml')).toBe('a: b');
    await expect(readHostText(files, '/etc/long.yaml')).rejects.toMatchObject({
      code: 'host.unreadable',
      message: '/etc/long.yaml is larger than 16 MiB, which is too large for a configuration file.',
      context: { path: '/etc/long.yaml' },
    });
  });
});

describe('resolving a host path', () => {
  it("never leaves the host's root, and stops after too many links", async () => {
    const links = Object.fromEntries(
      Array.from({ length: 50 }, (_, at) => [`l${at}`, { link: at === 49 ? '/etc/hostname' : `l${at + 1}` }]),
    );
    using files = createTestHost({ ...links, 'etc/hostname': 'inside' });
    expect(resolveHostPath(files, '/l20')).toEqual({
      onHost: '/etc/hostname',
      here: path.join(files.root, 'etc/hostname'),
    });
    expect(() => resolveHostPath(files, '/l0')).toThrow(expect.objectContaining({ code: 'ELOOP' }) as Error);
    await expect(readHostText(files, '/l0')).rejects.toMatchObject({ code: 'host.unreadable' });
  });
});
