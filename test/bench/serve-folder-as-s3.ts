/* Serves store folders for reading over S3's protocol. A real server would date all objects by their upload, and share the CPU with the restore. */
import { once } from 'node:events';
import { createReadStream, statSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { listFiles } from './point-in-time-stores.ts';

const NAMES_PER_PAGE = 1000;

export interface FolderServer {
  readonly env: NodeJS.ProcessEnv;
  /** The requests so far. The caller may empty the list. */
  readonly requests: string[];
  latencyMs: number;
  url(store: string): string;
  close(): void;
}

/** @param stores the subfolders to serve, each as a bucket */
export async function serveFolderAsS3(folder: string, stores: readonly string[]): Promise<FolderServer> {
  const buckets = new Map(stores.map((store) => [store, describeFiles(path.join(folder, store))]));
  const answer = ({ url, method, headers }: IncomingMessage, response: ServerResponse): unknown => {
    const { pathname, searchParams } = new URL(url!, 'http://127.0.0.1');
    const [, bucket = '', ...key] = decodeURIComponent(pathname).split('/');
    const files = buckets.get(bucket)!;
    if (searchParams.has('list-type')) return response.end(formatListing(files, searchParams));
    const file = files[findFirstFrom(files, key.join('/'))];
    if (method !== 'GET' && method !== 'HEAD')
      return response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    if (file?.name !== key.join('/'))
      return response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(headers.range ?? '') ?? [];
    const [start, end] = [Number(from ?? 0), Math.min(Number(to ?? Infinity), file.size - 1)];
    response.writeHead(from === undefined ? 200 : 206, {
      'content-length': end + 1 - start,
      'last-modified': file.modified.toUTCString(),
      ...(from !== undefined && { 'content-range': `bytes ${start}-${end}/${file.size}` }),
    });
    if (method === 'HEAD') return response.end();
    return createReadStream(path.join(folder, bucket, file.name), {
      start,
      end,
      highWaterMark: 1024 * 1024,
    }).pipe(response);
  };
  const server = createServer((request, response) => {
    result.requests.push(`${request.method!} ${decodeURIComponent(request.url!)}`);
    setTimeout(() => answer(request, response), result.latencyMs);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const result: FolderServer = {
    env: { AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench', AWS_REGION: 'us-east-1' },
    requests: [],
    latencyMs: 0,
    url: (store) => `s3://${store}?endpoint=${encodeURIComponent(endpoint)}`,
    close: () => void server.close(),
  };
  return result;
}

interface ServedFile {
  readonly name: string;
  readonly size: number;
  readonly modified: Date;
}

function describeFiles(folder: string): ServedFile[] {
  return listFiles(folder)
    .sort()
    .map((name) => {
      const { size, mtime } = statSync(path.join(folder, name));
      return { name, size, modified: mtime };
    });
}

function findFirstFrom(files: readonly ServedFile[], name: string): number {
  let [low, high] = [0, files.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (files[middle]!.name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The continuation token is the index of the next file. */
function formatListing(files: readonly ServedFile[], query: URLSearchParams): string {
  const [prefix, after] = [query.get('prefix') ?? '', query.get('start-after') ?? ''];
  const limit = Math.min(NAMES_PER_PAGE, Number(query.get('max-keys') ?? Infinity));
  let index = Number(
    query.get('continuation-token') ?? findFirstFrom(files, after < prefix ? prefix : `${after}\0`),
  );
  const hasMore = (): boolean => files[index]?.name.startsWith(prefix) === true;
  const entries: string[] = [];
  while (hasMore() && entries.length < limit) {
    const { name, size, modified } = files[index++]!;
    const slash = query.has('delimiter') ? name.indexOf('/', prefix.length) : -1;
    if (slash < 0)
      entries.push(
        `<Contents><Key>${name}</Key><LastModified>${modified.toISOString()}</LastModified><ETag>"${'0'.repeat(32)}"</ETag><Size>${size}</Size><StorageClass>STANDARD</StorageClass></Contents>`,
      );
    else {
      entries.push(`<CommonPrefixes><Prefix>${name.slice(0, slash + 1)}</Prefix></CommonPrefixes>`);
      index = findFirstFrom(files, `${name.slice(0, slash)}0`);
    }
  }
  const next = hasMore() ? `<NextContinuationToken>${index}</NextContinuationToken>` : '';
  return `<ListBucketResult><IsTruncated>${String(hasMore())}</IsTruncated>${next}${entries.join('')}</ListBucketResult>`;
}
