import {
  formatNamespaceSuffix,
  type KeyEntry,
  formatKey,
  type KeyVersion,
  type KeyView,
  decodeLatin1,
  listCandidateKeysForName,
} from '@etcd-kloset/inspect';
import { emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Resource } from '@etcd-kloset/kubernetes';
import { type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { requireRevisionInSnapshot } from '@etcd-kloset/restore';
import { isStorageError } from '@etcd-kloset/storage';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { decodeQueryBytes } from '../contract/common.ts';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import {
  requireThawed,
  type SnapshotScope,
  SnapshotFinderService,
} from '../snapshots/snapshot-finder.service.ts';
import { decodeValue, type DecodedValue } from './decode-value.ts';
import { type CachedView, restrictView, KeyViewCache } from './key-view-cache.ts';
import { noteAccess } from '../request-access.ts';

export interface ViewQuery extends SnapshotScope {
  /** An id. `RestorePointsService` resolves `latest`. */
  readonly snapshot: string;
  readonly revision?: number | undefined;
}

/** A snapshot that was opened for a caller. */
export interface OpenedView {
  readonly foundSnapshot: FoundSnapshot;
  readonly cachedView: CachedView;
  /** Restricted to the keys that the caller may see. */
  readonly view: KeyView;
}

export interface ValueQuery extends ViewQuery, KeyQuery {
  readonly showSecrets: boolean;
}

/** Opens snapshots for a caller, applies the restrictions of the API key, and audits every value that is read. */
@Injectable()
export class SnapshotReaderService {
  @Inject(BOOT) private readonly boot!: Boot;

  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(KeyViewCache) private readonly keyViews!: KeyViewCache;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;

  /**
   * Opens a snapshot and runs `work` on it. @throws ApiError `snapshot.frozen` if a needed chunk is in cold
   * storage
   */
  async withSnapshot<Result>(
    caller: Principal,
    { snapshot, revision, ...scope }: ViewQuery,
    work: (openedView: OpenedView) => Promise<Result>,
  ): Promise<Result> {
    const foundSnapshot = await this.finder.find(caller, snapshot, scope);
    try {
      const cachedView = await this.keyViews.open(foundSnapshot, revision);
      return await work({
        foundSnapshot,
        cachedView,
        view: restrictView(caller, cachedView.view),
      });
    } catch (error) {
      if (isStorageError(error) && error.code === 'storage.frozen')
        await requireThawed(this.boot, foundSnapshot);
      throw error;
    }
  }

  /**
   * Reads one value and emits the audit event for it.
   *
   * @param buildResponse builds the response; if it throws, no event is emitted
   * @throws ApiError `auth.no-secrets`, `look.no-such-key`, `download.too-many`
   */
  async withAuditedValue<Result>(
    caller: Principal,
    { revision, showSecrets, ...snapshotAndKeyQuery }: ValueQuery,
    buildResponse: (openedView: OpenedView, entry: KeyEntry, value: DecodedValue) => Result | Promise<Result>,
  ): Promise<Result> {
    requireSecretAccess(caller, showSecrets);
    const readAuditAndBuildResponse = async (openedView: OpenedView): Promise<Result> => {
      const { view, cachedView, foundSnapshot } = openedView;
      const versions = await findKeyVersions(view, snapshotAndKeyQuery, cachedView.listCustomResources);
      const entry = findVersionAtRevision(
        versions,
        cachedView.snapshot.summary,
        revision ?? view.revision,
        view.revision,
      );
      const decryptor = await cachedView.loadDecryptor();
      const { releaseSlot } = await this.readLimits.lookups.take(tooManyReadsError);
      let value: DecodedValue | undefined;
      try {
        await view.readValues([entry], (_, bytes) => {
          value = decodeValue(entry, bytes, decryptor, view.kubernetesPrefixes);
        });
      } finally {
        releaseSlot();
      }
      const responseBody = await buildResponse(openedView, entry, value!);
      await this.auditRead(caller, foundSnapshot, [entry], !showSecrets);
      return responseBody;
    };
    return this.withSnapshot(caller, snapshotAndKeyQuery, (openedView) =>
      // The default view has every version in the snapshot. A later revision needs a view that includes the
      // change log.
      revision === undefined || revision <= openedView.view.revision
        ? readAuditAndBuildResponse(openedView)
        : this.withSnapshot(caller, { ...snapshotAndKeyQuery, revision }, readAuditAndBuildResponse),
    );
  }

  /**
   * Notes a read for the audit trail, and emits `values.read`. Await it before sending the values, so that no read goes unrecorded.
   *
   * @throws JobsError
   */
  async auditRead(
    { name: requestedBy }: Principal,
    { cluster, store, id: snapshot }: FoundSnapshot,
    entries: readonly Pick<KeyEntry, 'latin1Key'>[],
    masked: boolean,
  ): Promise<void> {
    if (entries.length > 0)
      noteAccess({
        details: { read: masked ? 'values, with Secrets masked' : 'values, with Secrets revealed' },
      });
    for (const keys of batchKeyNames(entries)) {
      await this.redisMonitor.runIfAvailable(() =>
        emitEvent(this.redis, 'values.read', { cluster, store, snapshot, requestedBy, keys, masked }),
      );
    }
  }
}

/** @throws ApiError `auth.no-secrets` */
export function requireSecretAccess({ showSecrets }: Principal, areSecretsRequested: boolean): void {
  if (!areSecretsRequested || showSecrets === true) return;
  throw new ApiError('auth.no-secrets', 'Your key may not ask for the values of Secrets.', {
    advice: 'Omit showSecrets, or use an API key that has showSecrets in the configuration.',
  });
}

/** An etcd key, or a Kubernetes object named as in kubectl. */
interface KeyQuery {
  readonly key: string;
  readonly base64: boolean;
  readonly namespace?: string | undefined;
}

/**
 * All versions of a key in a view, oldest first.
 *
 * @param listCustomResources returns the cluster's custom resources
 * @throws ApiError `look.no-such-key`
 */
export async function findKeyVersions(
  view: KeyView,
  { key, base64, namespace = 'default' }: KeyQuery,
  listCustomResources: () => Promise<readonly Resource[]>,
): Promise<readonly KeyVersion[]> {
  const givenKey = decodeQueryBytes(key, base64)!;
  const literalKeyVersions = await view.listKeyVersions(givenKey);
  if (literalKeyVersions.length > 0) return literalKeyVersions;
  const candidateKeys = base64
    ? []
    : await listCandidateKeysForName(key, {
        namespace,
        prefixes: view.kubernetesPrefixes,
        loadCustomResources: listCustomResources,
      });
  // A trailing slash names a whole resource kind, not one key.
  const singleObjectKeys = candidateKeys.filter((candidate) => !candidate.endsWith('/'));
  for (const candidateKey of singleObjectKeys) {
    const versions = await view.listKeyVersions(Buffer.from(candidateKey));
    if (versions.length > 0) return versions;
  }
  const namespaceMessageSuffix = formatNamespaceSuffix(singleObjectKeys, view.kubernetesPrefixes);
  throw noSuchKeyError(`${formatKey(decodeLatin1(givenKey))}${namespaceMessageSuffix}`, view.title);
}

/** @throws ApiError `look.no-such-key`; SnapshotOperationError `moment.compacted`, `moment.ahead` */
function findVersionAtRevision(
  versions: readonly KeyVersion[],
  snapshot: Parameters<typeof requireRevisionInSnapshot>[0],
  revision: number,
  viewRevision: number,
): KeyVersion {
  const version = versions.findLast(({ modRevision }) => modRevision <= revision);
  // The version that was current at the compaction is kept, however old it is.
  if (version?.modRevision !== revision && revision !== viewRevision)
    requireRevisionInSnapshot(snapshot, revision);
  if (version !== undefined && !version.isDeleted) return version;
  const name = formatKey(versions[0]!.latin1Key);
  const absenceReason =
    version === undefined ? 'was not there yet' : `was deleted at revision ${version.modRevision}`;
  throw noSuchKeyError(name, `snapshot ${snapshot.id} at revision ${revision}: it ${absenceReason}`);
}

export function noSuchKeyError(keyDescription: string, where: string): ApiError {
  return new ApiError('look.no-such-key', `There is no ${keyDescription} in ${where}.`, {
    advice:
      'GET /v1/snapshots/{snapshot}/levels lists the keys that your API key may see. Name objects as in kubectl, such as deployment/web, with their namespace. A deleted key may be in an older snapshot or at an earlier revision.',
  });
}

/** An event has at most 48 KiB. */
const MOST_CHARACTERS = 14_000;
const LONGEST_KEY = 1000;

function* batchKeyNames(entries: readonly Pick<KeyEntry, 'latin1Key'>[]): Generator<string[]> {
  let batch: string[] = [];
  let characterCount = 0;
  for (const { latin1Key } of entries) {
    const key = truncateKey(formatKey(latin1Key));
    if (characterCount + key.length > MOST_CHARACTERS) {
      yield batch;
      batch = [];
      characterCount = 0;
    }
    batch.push(key);
    characterCount += key.length + 3;
  }
  if (batch.length > 0) yield batch;
}

function truncateKey(key: string): string {
  return key.length <= LONGEST_KEY ? key : `${key.slice(0, LONGEST_KEY).toWellFormed()}…`;
}
