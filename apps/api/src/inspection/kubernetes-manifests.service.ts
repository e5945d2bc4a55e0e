import { isKlosetError } from '@etcd-kloset/errors';
import {
  buildApplyCommands,
  buildWriteBackCommands,
  type ExportedFile,
  exportObjects,
  type KeyEntry,
  formatKey,
  type KeyView,
  decodeLatin1,
  readApiServicesAndCrds,
} from '@etcd-kloset/inspect';
import { type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { findServingApi } from '../notifier/command-access.ts';
import { describeStoreForCaller } from '../recovery/recovery.service.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { requireThawed } from '../snapshots/snapshot-finder.service.ts';
import { formatYamlComments, withoutSecrets, renderManifest } from './decode-value.ts';
import {
  noSuchKeyError,
  type OpenedView,
  requireSecretAccess,
  type ViewQuery,
  SnapshotReaderService,
  type ValueQuery,
} from './snapshot-reader.service.ts';
import {
  extractReleaseVolumeCommand,
  parseObjectKey,
  type Recreatable,
  TERMINATING_REMARK,
} from '@etcd-kloset/kubernetes';
import { type RestoreManifestView } from '../contract/routes/incidents.ts';

interface ManifestsQuery extends ViewQuery {
  /** A key that ends with a slash selects all keys below it. */
  readonly key: readonly string[];
  readonly all: boolean;
  readonly showSecrets: boolean;
}

interface ManifestSource extends ViewQuery {
  readonly keys: readonly string[];
  /** Whether to read the keys as they were before their last deletion up to that revision. */
  readonly deleted?: boolean;
  /** The keys are the lost objects of an incident, so none of them is left to a controller. */
  readonly lost?: boolean;
}

interface ManifestOptions extends Pick<ManifestsQuery, 'all' | 'showSecrets'> {
  readonly recreate?: readonly Recreatable[] | undefined;
}

/** The objects are held in memory, because they must be sorted before they are sent. */
const MAX_MIB = 32;

/** Builds manifests that `kubectl apply` accepts from the objects in a snapshot. */
@Injectable()
export class ManifestsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;

  /** The manifest of one object, as YAML. */
  read(caller: Principal, valueQuery: ValueQuery): Promise<string> {
    return this.reader.withAuditedValue(caller, valueQuery, async ({ cachedView }, entry, value) =>
      renderManifest(
        entry,
        value,
        valueQuery.showSecrets,
        await readApiServicesAndCrds(cachedView.view, [entry]),
      ),
    );
  }

  /**
   * Combines the selected objects of one snapshot into one manifest.
   *
   * @throws ApiError `look.no-object` if nothing can be applied; the errors of `buildRestoreManifest`
   */
  async buildCombinedYaml(
    caller: Principal,
    { key: keys, all: includesOwnedObjects, showSecrets, ...viewQuery }: ManifestsQuery,
    signal: AbortSignal,
  ): Promise<string> {
    const {
      yaml,
      included: includedObjects,
      omissions: omissionMessages,
    } = await this.buildRestoreManifest(
      caller,
      [{ ...viewQuery, keys }],
      { all: includesOwnedObjects, showSecrets },
      signal,
    );
    if (includedObjects.length > 0) return yaml;
    throw new ApiError('look.no-object', ['Nothing can be applied.', ...omissionMessages].join(' '), {
      advice: 'GET /v1/snapshots/{snapshot}/value returns single values unchanged.',
    });
  }

  /** A snapshot keeps the version of a key that was current at its compaction, however old that version is. */
  async #withSource(
    caller: Principal,
    { keys, deleted, ...viewQuery }: Omit<ManifestSource, 'lost'>,
    work: (openedView: OpenedView) => Promise<void>,
  ): Promise<void> {
    try {
      await this.reader.withSnapshot(caller, viewQuery, work);
    } catch (error) {
      if (!isKlosetError(error) || error.code !== 'moment.compacted') throw error;
      // The snapshot does not show which other keys existed before its compaction.
      if (deleted === true || keys.some((key) => key.endsWith('/'))) throw error;
      const revision = Number(error.context['from']);
      await this.reader.withSnapshot(caller, { ...viewQuery, revision }, async (openedView) => {
        const entries = await findEntries(openedView.view, keys, { bytes: Infinity });
        if (entries.some(({ modRevision }) => modRevision > viewQuery.revision!)) throw error;
        await work(openedView);
      });
    }
  }

  /**
   * Builds one manifest from the objects of several restore points, and accounts for every selected key.
   *
   * @throws ApiError `look.no-such-key` if a key does not exist, `http.bad-parameter` if the selection is too large
   */
  async buildRestoreManifest(
    caller: Principal,
    sources: readonly ManifestSource[],
    { all: includesOwnedObjects, showSecrets, recreate: resourcesToReallocate }: ManifestOptions,
    signal: AbortSignal,
  ): Promise<RestoreManifestView & { readonly omissions: readonly string[] }> {
    requireSecretAccess(caller, showSecrets);
    const manifestFiles: ExportedFile[] = [];
    const includedObjects: RestoreManifestView['included'] = [];
    const omittedObjects: RestoreManifestView['leftOut'] = [];
    const ownedObjectCounts = new Map<string, number>();
    const byteBudget = { bytes: MAX_MIB * 1024 * 1024 };
    const writeBackCommands: string[] = [];
    let highestRevision = 0;
    let cluster = '';
    for (const { lost: areLost = false, ...source } of sources) {
      const { keys, deleted: readsDeletedKeys = false } = source;
      await this.#withSource(caller, source, async ({ view, cachedView, foundSnapshot }) => {
        const exportSlot = await this.readLimits.exports.take(tooManyReadsError, signal);
        try {
          await requireThawed(this.boot, foundSnapshot);
          const decryptor = await cachedView.loadDecryptor();
          const entries = await (readsDeletedKeys ? findDeletedEntries : findEntries)(view, keys, byteBudget);
          const exportOutcomeByEntry = new Map<KeyEntry, 'included' | 'secret' | 'not-an-object'>();
          const secretFilteredView = showSecrets
            ? view
            : withoutSecrets(view, decryptor, (entry) => exportOutcomeByEntry.set(entry, 'secret'));
          const options = {
            opener: decryptor,
            all: includesOwnedObjects || areLost,
            recreate: resourcesToReallocate,
            types: await readApiServicesAndCrds(cachedView.view, entries),
            signal,
          };
          const { madeAgain: omittedCountsByKind } = await exportObjects(
            secretFilteredView,
            entries,
            options,
            (file) => {
              const isManifest = file.path.endsWith('.yaml');
              exportOutcomeByEntry.set(file.key, isManifest ? 'included' : 'not-an-object');
              const remarks = file.remarks.filter(
                (text) => !(readsDeletedKeys || areLost) || text !== TERMINATING_REMARK,
              );
              if (isManifest) manifestFiles.push({ ...file, remarks });
              return Promise.resolve();
            },
          );
          for (const [kind, count] of omittedCountsByKind)
            ownedObjectCounts.set(kind, (ownedObjectCounts.get(kind) ?? 0) + count);
          for (const entry of entries) {
            const { group, resource, namespace, name } =
              parseObjectKey(entry.latin1Key, view.kubernetesPrefixes) ?? {};
            const objectIdentity = { key: formatKey(entry.latin1Key), group, resource, namespace, name };
            const exportOutcome = exportOutcomeByEntry.get(entry) ?? 'owned';
            if (exportOutcome === 'included') includedObjects.push(objectIdentity);
            else omittedObjects.push({ ...objectIdentity, reason: exportOutcome });
          }
          const plainEntries = entries.filter(
            (entry) =>
              exportOutcomeByEntry.get(entry) !== 'included' &&
              parseObjectKey(entry.latin1Key, view.kubernetesPrefixes) === undefined,
          );
          if (plainEntries.length > 0) {
            const openedStore = await this.boot.stores.open(foundSnapshot.store, 'read');
            const definition = await this.clusterAccess.find(foundSnapshot.cluster);
            const api = findServingApi(this.boot, foundSnapshot.store, definition?.store);
            const commands = await buildWriteBackCommands(view, plainEntries, {
              snapshot: foundSnapshot.id,
              cluster: foundSnapshot.cluster,
              store: (await describeStoreForCaller(openedStore, caller, api)).description,
              endpoints: definition?.endpoints ?? [],
              areDeleted: readsDeletedKeys,
            });
            writeBackCommands.push(...commands);
          }
          await this.reader.auditRead(
            caller,
            foundSnapshot,
            entries.filter((entry) => exportOutcomeByEntry.get(entry) === 'included'),
            !showSecrets,
          );
          highestRevision = Math.max(highestRevision, view.revision);
          cluster = foundSnapshot.cluster;
        } finally {
          exportSlot.releaseSlot();
        }
      });
    }
    const omissionMessages = describeOmissions(omittedObjects, ownedObjectCounts);
    // The paths of an export sort in the order in which the objects can be applied.
    manifestFiles.sort((a, b) => (a.path < b.path ? -1 : 1));
    const documents = manifestFiles.map(
      ({ remarks, bytes }) => formatYamlComments(remarks) + Buffer.from(bytes).toString(),
    );
    const yaml = [formatYamlComments(omissionMessages), ...documents]
      .filter((text) => text !== '')
      .join('---\n');
    const manifestFileName = `${cluster.replaceAll(/^-|[^\w.-]+/g, '_').slice(0, 60)}-revision-${highestRevision}.yaml`;
    return {
      yaml,
      revision: highestRevision,
      included: includedObjects,
      leftOut: omittedObjects,
      omissions: omissionMessages,
      file: manifestFileName,
      writeBack: writeBackCommands,
      ...describeHowToApply(manifestFiles, manifestFileName),
    };
  }
}

/** Groups the remarks of the manifests, and builds the commands that apply them as one file. */
function describeHowToApply(
  manifests: readonly ExportedFile[],
  manifestFileName: string,
): Pick<RestoreManifestView, 'remarks' | 'commands'> {
  const remarks = manifests.flatMap(({ key, remarks: remarkTexts }) =>
    remarkTexts.map((text) => ({
      text,
      key: formatKey(key.latin1Key),
      command: extractReleaseVolumeCommand(text),
    })),
  );
  const remarksByText = Map.groupBy(
    remarks.filter(({ command: releaseVolumeCommand }) => releaseVolumeCommand === undefined),
    ({ text }) => text,
  );
  return {
    remarks: Array.from(remarksByText, ([text, remarksWithSameText]) => ({
      text,
      keys: remarksWithSameText.map(({ key }) => key),
    })),
    commands: {
      freeVolumes: remarks.flatMap(({ command: releaseVolumeCommand }) => releaseVolumeCommand ?? []),
      apply: buildApplyCommands(manifests, {
        all: ['-f', manifestFileName],
        definitions: ['-f', manifestFileName],
        rest: ['-f', manifestFileName],
      }),
    },
  };
}

/** The number of value bytes that a request may still select. */
interface Budget {
  bytes: number;
}

function chargeByteBudget(budget: Budget, entries: readonly KeyEntry[]): void {
  budget.bytes -= entries.reduce((sum, { valueSize }) => sum + valueSize, 0);
  if (budget.bytes >= 0) return;
  throw new ApiError('http.bad-parameter', `The selected objects are larger than ${MAX_MIB} MiB.`, {
    advice: 'Select fewer objects, or use GET /v1/snapshots/{snapshot}/export, which has no limit.',
  });
}

async function findEntries(
  view: KeyView,
  keys: readonly string[],
  budget: Budget,
): Promise<readonly KeyEntry[]> {
  const entriesByKey = new Map<string, KeyEntry>();
  for (const key of keys) {
    const prefix = Buffer.from(key);
    const isFolder = key.endsWith('/');
    let keyExists = false;
    for await (const entryBlock of view.entries({ prefix })) {
      // If a key exists, it is the first entry that has it as a prefix.
      const matchingEntries = isFolder
        ? entryBlock
        : entryBlock.slice(0, 1).filter((entry) => entry.latin1Key === decodeLatin1(prefix));
      for (const entry of matchingEntries) entriesByKey.set(entry.latin1Key, entry);
      chargeByteBudget(budget, matchingEntries);
      keyExists ||= matchingEntries.length > 0;
      if (!isFolder) break;
    }
    if (!keyExists) throw noSuchKeyError(formatKey(decodeLatin1(prefix)), view.title);
  }
  return [...entriesByKey.values()];
}

/** Finds the state of keys before their last deletion up to the view's revision. */
async function findDeletedEntries(
  view: KeyView,
  keys: readonly string[],
  budget: Budget,
): Promise<readonly KeyEntry[]> {
  const requestedKeys = new Set(keys.map((key) => decodeLatin1(Buffer.from(key))));
  const entries = ((await view.listDeletedKeys?.((key) => requestedKeys.has(key), true)) ?? []).map(
    ({ entry }) => entry,
  );
  for (const entry of entries) requestedKeys.delete(entry.latin1Key);
  const [missingKey] = requestedKeys;
  if (missingKey !== undefined) throw noSuchKeyError(`deleted key ${formatKey(missingKey)}`, view.title);
  chargeByteBudget(budget, entries);
  return entries;
}

const MAX_KEYS_NAMED = 5;

/** Describes the omitted objects, for the comments at the top of the manifest. */
function describeOmissions(
  leftOut: RestoreManifestView['leftOut'],
  owned: ReadonlyMap<string, number>,
): string[] {
  const describeKeysOmittedFor = (
    leftOutReason: (typeof leftOut)[number]['reason'],
    explanation: string,
  ): string[] => {
    const keys = leftOut.filter(({ reason }) => reason === leftOutReason).map(({ key }) => key);
    const moreKeysSuffix = keys.length > MAX_KEYS_NAMED ? ` and ${keys.length - MAX_KEYS_NAMED} more` : '';
    return keys.length === 0
      ? []
      : [`Omitted ${keys.slice(0, MAX_KEYS_NAMED).join(', ')}${moreKeysSuffix}: ${explanation}.`];
  };
  return [
    ...describeKeysOmittedFor('secret', 'may contain secrets. Use showSecrets=true to include them'),
    ...describeKeysOmittedFor('not-an-object', 'not recognized as Kubernetes objects'),
    ...Array.from(
      owned,
      ([kind, count]) =>
        `Omitted ${count} of kind ${kind}, which controllers recreate. Use all=true to include them.`,
    ),
  ];
}
