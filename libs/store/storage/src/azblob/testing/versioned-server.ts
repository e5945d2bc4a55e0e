import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';

/**
 * A fake blob server with the features that Azurite lacks: versions, immutability policies and slow
 * rehydration. It follows Azure's documentation, so tests against it do not prove how Azure itself behaves.
 */
export interface VersionedServer {
  /** The address of a prefix in the container. */
  readonly url: string;
  /** The method and query of each received request. */
  readonly requests: string[];
  /** The kind of immutability that the container reports. */
  immutability: 'version-level' | 'container-level' | 'none';
  /** Whether clients may read the container's properties. */
  isOpen: boolean;
  /** Whether an upload can create a locked policy. */
  locksAtPut: boolean;
  /** If set, the error returned for policy changes. */
  refusal: { readonly status: number; readonly code: string } | undefined;
  /** Whether policies actually prevent deletion. */
  enforces: boolean;
  /** All versions of a blob, the oldest first. */
  listVersions(name: string): readonly Version[];
  /** Overwrites a blob, as another client would. */
  overwrite(name: string, text: string): void;
  /** Deletes a blob by name, which keeps its versions. */
  deleteKeepingVersions(name: string): void;
  /** Completes all pending rehydrations. */
  completeRehydrations(): void;
  stop(): Promise<void>;
}

interface Version {
  readonly id: string;
  readonly bytes: Buffer;
  isCurrent: boolean;
  tier: string;
  isThawing: boolean;
  until: Date | undefined;
  mode: string | undefined;
  isHeld: boolean;
}

const PREFIX = 'place/';

export async function startVersionedServer(): Promise<VersionedServer> {
  const versionsByBlobName = new Map<string, Version[]>();
  let versionCounter = 0;

  const addVersion = (name: string, bytes: Buffer, overrides: Partial<Version> = {}): Version => {
    const olderVersions = versionsByBlobName.get(name) ?? [];
    for (const version of olderVersions) version.isCurrent = false;
    versionCounter += 1;
    const id = `2026-12-01T00:00:00.${String(versionCounter).padStart(7, '0')}Z`;
    const defaults = { tier: 'Hot', isThawing: false, until: undefined, mode: undefined, isHeld: false };
    const version = { id, bytes, isCurrent: true, ...defaults, ...overrides };
    versionsByBlobName.set(name, [...olderVersions, version]);
    return version;
  };

  const server = createServer((request, response) => {
    void handleRequest(request, response);
  });

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const parts: Buffer[] = [];
    for await (const part of request as AsyncIterable<Buffer>) parts.push(part);
    const body = Buffer.concat(parts);
    const { pathname, searchParams: query } = new URL(request.url!, 'http://host');
    fakeServer.requests.push(`${request.method} ${[...query.keys()].join('&')}`);
    const name = decodeURIComponent(pathname).replace(/^\/account\/container\/?/, '');
    const getAzureHeader = (key: string): string | undefined =>
      request.headers[`x-ms-${key}`] as string | undefined;
    const sendError = (status: number, code: string): void => {
      response.writeHead(status, { 'x-ms-error-code': code, 'content-type': 'application/xml' });
      response.end(
        request.method === 'HEAD' ? undefined : `<Error><Code>${code}</Code><Message>No.</Message></Error>`,
      );
    };

    if (query.get('comp') === 'list') {
      response.writeHead(200, { 'content-type': 'application/xml' }).end(formatVersionListing(query));
      return;
    }
    if (name === '' && !fakeServer.isOpen) {
      sendError(403, 'AuthorizationFailure');
      return;
    }
    if (name === '') {
      response.writeHead(200, {
        'x-ms-has-immutability-policy': String(fakeServer.immutability === 'container-level'),
        'x-ms-immutable-storage-with-versioning-enabled': String(fakeServer.immutability === 'version-level'),
      });
      response.end();
      return;
    }

    const blobVersions = versionsByBlobName.get(name) ?? [];
    const requestedVersionId = query.get('versionid');
    const version = blobVersions.find(({ id, isCurrent }) =>
      requestedVersionId === null ? isCurrent : id === requestedVersionId,
    );
    const lockUntilHeader = getAzureHeader('immutability-policy-until-date');
    const requestedPolicyMode = getAzureHeader('immutability-policy-mode')?.replace(/^./, (first) =>
      first.toUpperCase(),
    );
    if (request.method === 'PUT' && !query.has('comp')) {
      if (request.headers['if-none-match'] === '*' && version !== undefined) {
        sendError(409, 'BlobAlreadyExists');
        return;
      }
      if (lockUntilHeader !== undefined && fakeServer.immutability !== 'version-level') {
        sendError(409, 'ContainerImmutableStorageWithVersioningNotEnabled');
        return;
      }
      const { id } = addVersion(name, body, {
        tier: getAzureHeader('access-tier') ?? 'Hot',
        until: lockUntilHeader === undefined ? undefined : new Date(lockUntilHeader),
        mode: fakeServer.locksAtPut || requestedPolicyMode === undefined ? requestedPolicyMode : 'Unlocked',
      });
      response.writeHead(201, { 'x-ms-version-id': id, etag: '"1"', 'last-modified': WRITTEN }).end();
      return;
    }
    if (version === undefined) {
      sendError(404, 'BlobNotFound');
      return;
    }
    const isLocked = version.isHeld || (version.until?.getTime() ?? 0) > Date.now();
    switch (`${request.method} ${query.get('comp') ?? ''}`) {
      case 'PUT tier':
        if (requestedVersionId !== null) sendError(409, 'InvalidOperation');
        else if (version.isThawing) sendError(409, 'BlobBeingRehydrated');
        else {
          const isArchived = version.tier === 'Archive';
          version.isThawing = isArchived;
          if (!isArchived) version.tier = getAzureHeader('access-tier')!;
          response.writeHead(isArchived ? 202 : 200).end();
        }
        return;
      case 'PUT immutabilityPolicies':
        if (fakeServer.refusal !== undefined) sendError(fakeServer.refusal.status, fakeServer.refusal.code);
        else if (fakeServer.immutability !== 'version-level') {
          sendError(409, 'ContainerImmutableStorageWithVersioningNotEnabled');
        } else if (
          version.mode === 'Locked' &&
          (requestedPolicyMode !== 'Locked' || new Date(lockUntilHeader!) < version.until!)
        ) {
          sendError(409, 'BlobImmutableDueToPolicy');
        } else {
          version.until = new Date(lockUntilHeader!);
          version.mode = requestedPolicyMode;
          response.writeHead(200).end();
        }
        return;
      case 'DELETE ':
        // Deleting by name only hides the blob and keeps its version.
        if (requestedVersionId === null) version.isCurrent = false;
        else if (isLocked && fakeServer.enforces) {
          sendError(409, version.isHeld ? 'BlobImmutableDueToLegalHold' : 'BlobImmutableDueToPolicy');
          return;
        } else {
          versionsByBlobName.set(
            name,
            blobVersions.filter((each) => each !== version),
          );
        }
        response.writeHead(202).end();
        return;
      default:
        if (request.method === 'GET' && version.tier === 'Archive') {
          sendError(409, 'BlobArchived');
          return;
        }
        response.writeHead(200, {
          'content-length': version.bytes.length,
          'last-modified': WRITTEN,
          etag: '"1"',
          'x-ms-version-id': version.id,
          'x-ms-access-tier': version.tier,
          ...(version.isThawing && { 'x-ms-archive-status': 'rehydrate-pending-to-hot' }),
          ...(version.until && {
            'x-ms-immutability-policy-until-date': version.until.toUTCString(),
            'x-ms-immutability-policy-mode': version.mode!.toLowerCase(),
          }),
          'x-ms-legal-hold': String(version.isHeld),
        });
        response.end(request.method === 'HEAD' ? undefined : version.bytes);
    }
  }

  /** Returns two versions per page, so that tests cover paging. */
  function formatVersionListing(query: URLSearchParams): string {
    const includesVersions = (query.get('include') ?? '').includes('versions');
    const matchingVersions = [...versionsByBlobName]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([name, versions]) => versions.map((version) => ({ name, ...version })))
      .filter(
        ({ name, isCurrent }) =>
          name.startsWith(query.get('prefix') ?? '') && (includesVersions || isCurrent),
      );
    const startIndex = Number(query.get('marker') ?? 0);
    const blobXmlElements = matchingVersions
      .slice(startIndex, startIndex + 2)
      .map(
        ({ name, id, isCurrent, bytes, tier }) =>
          `<Blob><Name>${name}</Name>${includesVersions ? `<VersionId>${id}</VersionId>` : ''}` +
          (isCurrent && includesVersions ? '<IsCurrentVersion>true</IsCurrentVersion>' : '') +
          `<Properties><Last-Modified>${WRITTEN}</Last-Modified><Etag>1</Etag><Content-Length>${bytes.length}</Content-Length>` +
          `<AccessTier>${tier}</AccessTier></Properties></Blob>`,
      );
    const nextMarker = startIndex + 2 < matchingVersions.length ? String(startIndex + 2) : '';
    return `<?xml version="1.0" encoding="utf-8"?><EnumerationResults ServiceEndpoint="http://host/" ContainerName="container"><Blobs>${blobXmlElements.join('')}</Blobs><NextMarker>${nextMarker}</NextMarker></EnumerationResults>`;
  }

  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const fakeServer: VersionedServer = {
    url: `azblob://container/place?endpoint=http://127.0.0.1:${port}/account`,
    requests: [],
    immutability: 'version-level',
    isOpen: true,
    locksAtPut: true,
    refusal: undefined,
    enforces: true,
    listVersions: (name) => versionsByBlobName.get(PREFIX + name) ?? [],
    overwrite: (name, text) => void addVersion(PREFIX + name, Buffer.from(text)),
    deleteKeepingVersions(name) {
      for (const version of fakeServer.listVersions(name)) version.isCurrent = false;
    },
    completeRehydrations() {
      for (const version of [...versionsByBlobName.values()].flat()) {
        if (!version.isThawing) continue;
        version.isThawing = false;
        version.tier = 'Hot';
      }
    },
    async stop() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
  return fakeServer;
}

const WRITTEN = 'Tue, 01 Dec 2026 00:00:00 GMT';
