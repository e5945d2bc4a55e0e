import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { getCACertificates } from 'node:tls';
import { promisify } from 'node:util';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import type { Entry, ZipFile } from 'yauzl';
import { run } from '../run.ts';
import { type PinnedFile } from './pinned-downloads.ts';

const IDLE_TIMEOUT_MS = 30_000;
const MAX_REDIRECTS = 5;

/**
 * Downloads a file, verifies its checksum, and only then unpacks it into `folder`. With `ETCD_KLOSET_DEV_MIRROR`,
 * `https://HOST/PATH` is fetched from `MIRROR/HOST/PATH`.
 */
export async function downloadAndUnpack({ url, sha256 }: PinnedFile, folder: string): Promise<void> {
  const mirror = process.env['ETCD_KLOSET_DEV_MIRROR'];
  const source = mirror ? `${mirror.replace(/\/+$/, '')}/${url.replace(/^https:\/\//, '')}` : url;
  const bytes = await download(new URL(source), MAX_REDIRECTS).catch((error: unknown) => {
    const { message, code } = error as NodeJS.ErrnoException;
    // The error for a host with several addresses has no message.
    throw new Error(`${source} could not be downloaded (${message || code})`, { cause: error });
  });
  if (createHash('sha256').update(bytes).digest('hex') !== sha256)
    throw new Error(`${source} does not have the pinned checksum`);
  const tarArgs = ['-x', '-f', '-', '--no-same-owner', '-C', folder];
  if (url.endsWith('.tar.gz'))
    await run('tar', [...tarArgs, '--strip-components=1'], { input: gunzipSync(bytes) });
  else if (url.endsWith('.conda')) await run('tar', tarArgs, { input: await readCondaPayload(bytes) });
  else await writeFile(path.join(folder, path.posix.basename(url)), bytes, { mode: 0o755 });
}

/** Unlike `fetch`, this uses the machine's proxy and certificate authorities. */
async function download(url: URL, redirectsLeft: number): Promise<Buffer> {
  const { Agent, get } = url.protocol === 'https:' ? https : http;
  const agent = new Agent({
    proxyEnv: process.env,
    ca: [...getCACertificates('default'), ...getCACertificates('system')],
  });
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = get(url, { agent, timeout: IDLE_TIMEOUT_MS }, resolve);
    request.on('timeout', () => request.destroy(new Error('the server did not answer')));
    request.on('error', reject);
  });
  if (response.statusCode === 200) return buffer(response);
  response.destroy();
  const { location } = response.headers;
  if (location === undefined || redirectsLeft === 0) throw new Error(`HTTP status ${response.statusCode}`);
  return download(new URL(location, url), redirectsLeft - 1);
}

/** A `.conda` package is a ZIP file, whose entry `pkg-*.tar.zst` holds the files to install. */
async function readCondaPayload(bytes: Buffer): Promise<Buffer> {
  const { default: yauzl } = await import('yauzl');
  const zip = await promisify<Buffer, ZipFile>(yauzl.fromBuffer)(bytes);
  const payload = await new Promise<Entry>((resolve, reject) => {
    zip.on('entry', (entry: Entry) => entry.fileName.startsWith('pkg-') && resolve(entry));
    zip.on('end', () => reject(new Error('the conda package has no files')));
    zip.on('error', reject);
  });
  const stream = await promisify<Entry, NodeJS.ReadableStream>(zip.openReadStream.bind(zip))(payload);
  return zstdDecompressSync(await buffer(stream));
}
