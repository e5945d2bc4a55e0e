import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { crc32, gzipSync, zstdCompressSync } from 'node:zlib';
import { run } from '../run.ts';
import { findProgram } from './needs.ts';
import { type ProvidedTool, provideTool } from './provide-tool.ts';
import { type ToolRow, type ToolSource, TOOLS } from './tool-table.ts';

const SCRIPT = '#!/bin/sh\necho started\n';
const originalEnv = { ...process.env };
const served = new Map<string, Buffer>();
let server: Server;
let folder: string;
let tarball: Buffer;

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-tools-'));
  await mkdir(path.join(folder, 'bin'));
  await writeFile(path.join(folder, 'bin/tool'), SCRIPT, { mode: 0o755 });
  await run('tar', ['-cf', 'tool.tar', 'bin'], { cwd: folder });
  tarball = await readFile(path.join(folder, 'tool.tar'));
  // Like GitHub, the server redirects each download.
  server = createServer(({ url = '' }, response) => {
    const body = served.get(path.basename(url));
    if (url.startsWith('/releases.example/')) response.writeHead(302, { location: `/files${url}` }).end();
    else response.writeHead(body === undefined ? 404 : 200).end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  // The machine has tar, but neither apt, Go nor micromamba.
  await mkdir(path.join(folder, 'path'));
  await symlink(findProgram('tar')!, path.join(folder, 'path/tar'));
  Object.assign(process.env, {
    PATH: path.join(folder, 'path'),
    no_proxy: '127.0.0.1',
    ETCD_KLOSET_DEV_CACHE: path.join(folder, 'cache'),
    ETCD_KLOSET_DEV_MIRROR: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  });
});

afterEach(async () => {
  for (const name of Object.keys(process.env))
    if (!(name in originalEnv)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, originalEnv);
  served.clear();
  server.close();
  await rm(folder, { recursive: true });
});

function provide(
  name: string,
  pinned: Buffer,
  bin = '',
  log?: (line: string) => void,
): Promise<ProvidedTool> {
  const sha256 = createHash('sha256').update(pinned).digest('hex');
  const files = {
    [`${process.platform}-${process.arch}`]: [{ url: `https://releases.example/${name}`, sha256 }],
  };
  const sources: ToolSource[] = [
    { kind: 'path' },
    { kind: 'debian', suite: 'trixie', packages: ['tool'] },
    { kind: 'conda', package: 'tool=1' },
    { kind: 'download', files, bin },
  ];
  return provideTool('helm', log, { programs: ['tool'], sources, howToGetIt: 'Put it on PATH.' });
}

/** Builds a ZIP file with one uncompressed entry. */
function zip(name: string, content: Buffer): Buffer {
  const fields = Buffer.alloc(26);
  fields.writeUInt32LE(crc32(content), 10);
  fields.writeUInt32LE(content.length, 14);
  fields.writeUInt32LE(content.length, 18);
  fields.writeUInt16LE(name.length, 22);
  const entry = Buffer.concat([Buffer.from('PK\x03\x04'), fields, Buffer.from(name), content]);
  const directory = Buffer.concat([
    Buffer.from('PK\x01\x02\0\0'),
    fields,
    Buffer.alloc(14),
    Buffer.from(name),
  ]);
  const end = Buffer.concat([Buffer.from('PK\x05\x06\0\0\0\0\x01\0\x01\0'), Buffer.alloc(10)]);
  end.writeUInt32LE(directory.length, 12);
  end.writeUInt32LE(entry.length, 16);
  return Buffer.concat([entry, directory, end]);
}

describe('a machine without a package manager', () => {
  it.each([
    ['tool.tar.gz', '', () => gzipSync(tarball)],
    ['tool.conda', 'bin', () => zip('pkg-tool.tar.zst', zstdCompressSync(tarball))],
    ['tool', '', () => Buffer.from(SCRIPT)],
  ])('downloads %s once, and mentions no source that it cannot use', async (name, bin, build) => {
    const bytes = build();
    served.set(name, bytes);
    const lines: string[] = [];
    const { programs } = await provide(name, bytes, bin, (line) => lines.push(line));
    expect((await run(programs['tool']!, [])).stdout).toBe('started\n');
    expect(lines).toEqual([
      `helm: downloading https://releases.example/${name}`,
      expect.stringContaining('helm: a verified download'),
    ]);
    served.clear();
    expect((await provide(name, bytes, bin)).programs).toEqual(programs);
  });

  it('rejects a file with another checksum, and keeps nothing of it', async () => {
    served.set('tool', Buffer.from(`${SCRIPT}echo changed\n`));
    await expect(provide('tool', Buffer.from(SCRIPT))).rejects.toThrow(
      /^helm is not available: \S+ does not have the pinned checksum\. Put it on PATH\.$/,
    );
    expect(await readdir(path.join(folder, 'cache'))).toEqual([]);
  });

  it('explains a failed download in one line', async () => {
    await expect(provide('tool', Buffer.from(SCRIPT))).rejects.toThrow(
      /^helm is not available: \S+ could not be downloaded \(HTTP status 404\)\. Put it on PATH\.$/,
    );
  });
});

it('a pinned download is preferred to a Go build, which takes minutes', () => {
  const orders = Object.values<ToolRow>(TOOLS)
    .map(({ sources }) =>
      sources.map(({ kind }) => kind).filter((kind) => kind === 'go' || kind === 'download'),
    )
    .filter((kinds) => kinds.length === 2);
  expect(new Set(orders.map(String))).toEqual(new Set(['download,go']));
});

describe('the quickstart', () => {
  const runNode = (...args: string[]): ReturnType<typeof run> => run(process.execPath, args);

  it.each(['3.4.16', '3.7.3'])('accepts etcd %s on PATH', async (version) => {
    for (const name of ['etcd', 'etcdctl', 'etcdutl'])
      await writeFile(path.join(folder, 'path', name), `#!/bin/sh\necho etcd Version: ${version}\n`, {
        mode: 0o755,
      });
    // A new process is needed, because this one remembers the etcd that it found.
    const module = JSON.stringify(path.join(import.meta.dirname, 'require-tools.ts'));
    const { stdout } = await runNode(
      '-e',
      `import(${module}).then((m) => m.requireAnyEtcd()).then((etcd) => console.log(etcd.version))`,
    );
    expect(stdout).toBe(`${version}\n`);
  });

  it('fails with one sentence if there is no etcd', async () => {
    await expect(
      runNode(path.resolve(import.meta.dirname, '../../../../../tools/quickstart.ts')),
    ).rejects.toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(
        /^The quickstart needs etcd 3\.4 to 3\.7 [^\n]+ because [^\n]+\.\n$/,
      ) as string,
    });
  });
});
