import { tmpdir } from 'node:os';
import { type SecretHider, toJson, type ValueDecryptor } from '@etcd-kloset/kubernetes';
import {
  toTextOrBase64Field,
  type Change,
  iterateChangesBetween,
  type ChangesOptions,
  listChunksForEntries,
  listEntriesToThawForNameLookup,
  listEntriesToThawForChanges,
  formatKey,
  type KeyView,
  resolveKeyRange,
} from '@etcd-kloset/inspect';
import { type WantedChunks } from '@etcd-kloset/restore';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type diffOptions } from '../commands/diff.ts';
import {
  diffValueLines,
  formatResourceWithGroup,
  formatAsKubectlNameOrKey,
  chooseDiffLineStyle,
  chooseSecretHider,
  toValueDocument,
} from '../output/value-diff.ts';
import { formatCount, formatCountWithNoun } from '../output/format.ts';
import { TextBuffer } from '../output/text-buffer.ts';
import { type LineStyler } from '../output/escaping-writer.ts';
import { formatTable } from '../output/table.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { type OpenedSide, withDiffSides } from '../store/diff-sides.ts';

type DiffInvocation = Invocation<typeof diffOptions>;

export const diff: Action<typeof diffOptions> = async (invocation) => {
  const [firstReference, secondReference, prefixArgument] = invocation.arguments as [
    string,
    string,
    string | undefined,
  ];
  return withDiffSides(invocation, [firstReference, secondReference], async (sides) => {
    const [beforeSide, afterSide] = sides as [OpenedSide, OpenedSide];
    const decryptor = await loadValueDecryptor(
      sides.flatMap(({ snapshot }) => snapshot ?? []),
      invocation.options.encryptionConfig,
      invocation.signal,
    );
    const { namespace, prefix: isPrefix } = invocation.options;
    const createNameLookupChunkLister = (view: KeyView) => async () =>
      listChunksForEntries(await listEntriesToThawForNameLookup(view, namespace));
    const keyRange = await beforeSide.readWithThaw(createNameLookupChunkLister(beforeSide.view), () =>
      afterSide.readWithThaw(createNameLookupChunkLister(afterSide.view), () =>
        resolveKeyRange([beforeSide.view, afterSide.view], prefixArgument, namespace, isPrefix),
      ),
    );
    const listChangedEntries = () =>
      listEntriesToThawForChanges(beforeSide.view, afterSide.view, {
        ...keyRange,
        withNoise: invocation.options.includeNoise,
      });
    // If both snapshots belong to one cluster, a single retrieval from cold storage covers both.
    const areSidesOfSameCluster =
      beforeSide.snapshot !== undefined && beforeSide.snapshot.cluster.id === afterSide.snapshot?.cluster.id;
    const listAfterSideChunks = async (): Promise<WantedChunks> => {
      const changedEntries = await listChangedEntries();
      return listChunksForEntries(
        areSidesOfSameCluster ? [...changedEntries.before, ...changedEntries.after] : changedEntries.after,
      );
    };
    return beforeSide.readWithThaw(
      async () => listChunksForEntries((await listChangedEntries()).before),
      () =>
        afterSide.readWithThaw(listAfterSideChunks, () =>
          printDifferences(invocation, beforeSide, afterSide, { ...keyRange, opener: decryptor }),
        ),
    );
  });
};

/**
 * Buffers the output until the comparison is complete, because a partial diff would look like a complete one.
 */
async function printDifferences(
  { options, report, signal }: DiffInvocation,
  before: OpenedSide,
  after: OpenedSide,
  range: Pick<ChangesOptions, 'prefix' | 'isWanted'> & { readonly opener: ValueDecryptor },
): Promise<ExitCode> {
  const { summary: isSummaryOnly = false, includeNoise = false, showSecrets = false } = options;
  const changeCounts = new ChangeCounts();
  const spoolFolder = options.spoolDir ?? tmpdir();
  const outputBuffer = new TextBuffer(spoolFolder);
  try {
    const omittedNoiseCounts = { key: 0, object: 0 };
    const changes = iterateChangesBetween(before.view, after.view, {
      ...range,
      spoolSpace: { folder: spoolFolder },
      withNoise: includeNoise,
      onNoise: (noiseKind) => omittedNoiseCounts[noiseKind]++,
      signal,
    });
    for await (const change of changes) {
      const isFirst = changeCounts.count === 0;
      changeCounts.add(change);
      if (isSummaryOnly) continue;
      const hideSecrets = chooseSecretHider(showSecrets);
      if (report.json)
        outputBuffer.add(`${isFirst ? '' : ',\n'}${toJson(toChangeDocument(change, hideSecrets))}`);
      else
        outputBuffer.add(
          `\n${[formatChangeTitle(change), ...formatChangeLines(change, { withNoise: includeNoise, hideSecrets })].join('\n')}\n`,
        );
    }
    const sides = [before, after] as const;
    if (report.json) {
      const summaryJson = toJson(toSummaryDocument(sides, changeCounts, omittedNoiseCounts));
      await report.printFormattedPieces(
        isSummaryOnly ? [`${summaryJson}\n`] : streamJsonResult(summaryJson, outputBuffer),
      );
    } else if (changeCounts.count > 0) {
      await report.printFormattedPieces(
        streamTextResult(sides, changeCounts, outputBuffer, isSummaryOnly),
        chooseLineStyle,
      );
    } else {
      report.note(`nothing differs between ${sides.map(formatSide).join(' and ')}`);
    }
    if (omittedNoiseCounts.key + omittedNoiseCounts.object > 0)
      report.note(formatOmittedNoiseNote(omittedNoiseCounts));
    return changeCounts.count === 0 ? 0 : 1;
  } finally {
    outputBuffer.close();
  }
}

/** Appends the buffered differences to a JSON object. @param head the serialized object */
function* streamJsonResult(head: string, outputBuffer: TextBuffer): Generator<string> {
  yield `${head.slice(0, -1)},\n"differences":[`;
  yield* outputBuffer.readPieces();
  yield ']}\n';
}

function* streamTextResult(
  sides: readonly [OpenedSide, OpenedSide],
  changeCounts: ChangeCounts,
  outputBuffer: TextBuffer,
  isSummary: boolean,
): Generator<string> {
  yield `before  ${formatSide(sides[0])}\nafter   ${formatSide(sides[1])}\n\n`;
  if (isLikelyReviewingRestore(sides) && changeCounts.externalStateWarnings.length > 0) {
    yield 'After a restore, check these objects first. They represent resources outside etcd, which a restore does not affect:\n';
    yield `${changeCounts.externalStateWarnings.map((line) => `  ${line}`).join('\n')}\n\n`;
  }
  yield `${changeCounts.formatTable(!isSummary)}\n`;
  yield* outputBuffer.readPieces();
}

const chooseLineStyle: LineStyler = (line) =>
  /^(added|removed|changed) /.test(line) ? 'bold' : chooseDiffLineStyle(line);

function formatSide({ view, snapshot }: OpenedSide): string {
  const clusterSuffix = snapshot === undefined ? '' : ` of ${snapshot.summary.cluster}`;
  return `${view.title}${clusterSuffix}, revision ${formatCount(view.revision)}`;
}

/**
 * Guesses whether the user is reviewing a restore. Two snapshots of a running cluster differ in nodes and
 * volumes every day, so they get no warning.
 */
function isLikelyReviewingRestore(sides: readonly OpenedSide[]): boolean {
  return sides.some(({ kind: sideSourceKind }) => sideSourceKind !== 'snapshot');
}

function formatOmittedNoiseNote({
  key: keyCount,
  object: objectCount,
}: {
  readonly key: number;
  readonly object: number;
}): string {
  const parts = [
    ...(keyCount === 0
      ? []
      : [`${formatCountWithNoun(keyCount, 'event or lease', 'events and leases')}, which were not compared`]),
    ...(objectCount === 0
      ? []
      : [
          `${formatCountWithNoun(objectCount, 'object')} in which only heartbeats, resource versions or similar fields changed`,
        ]),
  ];
  return `omitted: ${parts.join('; ')} (--include-noise shows them)`;
}

/** Counts the changes by kind and namespace. */
class ChangeCounts {
  count = 0;
  /** One line for each changed object that stands for a resource outside etcd. */
  readonly externalStateWarnings: string[] = [];
  readonly #groups = new Map<string, Group>();

  add(change: Change): void {
    this.count++;
    const { kind, namespace } = getKindAndNamespace(change);
    const name = JSON.stringify([kind, namespace]);
    const kindAndNamespaceCounts = this.#groups.get(name) ?? {
      kind,
      namespace,
      added: 0,
      removed: 0,
      changed: 0,
    };
    kindAndNamespaceCounts[change.change]++;
    this.#groups.set(name, kindAndNamespaceCounts);
    if (change.lookAfter !== undefined)
      this.externalStateWarnings.push(
        `${formatChangeTitle(change)}: ${change.lookAfter.replace(/\s+/g, ' ')}`,
      );
  }

  listCountsByKindAndNamespace(): readonly Group[] {
    return [...this.#groups.values()];
  }

  /** @param isBrief merge the rows of a kind that changed in many namespaces */
  formatTable(isBrief: boolean): string {
    const countRows = isBrief
      ? mergeNamespaceRows(this.listCountsByKindAndNamespace())
      : this.listCountsByKindAndNamespace();
    const formatChangeTotal = (changeKind: Change['change']): string =>
      formatCount(countRows.reduce((total, group) => total + group[changeKind], 0));
    return formatTable(
      [
        { title: 'KIND' },
        { title: 'NAMESPACE' },
        ...['ADDED', 'REMOVED', 'CHANGED'].map((title) => ({ title, right: true })),
      ],
      [
        ...countRows.map(({ kind, namespace, added, removed, changed }) => [
          kind,
          namespace ?? '',
          ...[added, removed, changed].map(formatCount),
        ]),
        ...(countRows.length > 1
          ? [
              [
                'total',
                '',
                formatChangeTotal('added'),
                formatChangeTotal('removed'),
                formatChangeTotal('changed'),
              ],
            ]
          : []),
      ],
    );
  }
}

const MAX_NAMESPACE_ROWS = 8;

function mergeNamespaceRows(groups: readonly Group[]): readonly Group[] {
  const groupsByKind = Map.groupBy(groups, ({ kind }) => kind);
  return [...groupsByKind].flatMap(([kind, kindRows]) => {
    if (kindRows.length <= MAX_NAMESPACE_ROWS) return kindRows;
    const sumChanges = (changeKind: Change['change']): number =>
      kindRows.reduce((total, group) => total + group[changeKind], 0);
    const namespace = `(${formatCount(kindRows.length)} namespaces)`;
    return [
      {
        kind,
        namespace,
        added: sumChanges('added'),
        removed: sumChanges('removed'),
        changed: sumChanges('changed'),
      },
    ];
  });
}

interface Group {
  readonly kind: string;
  readonly namespace: string | null;
  added: number;
  removed: number;
  changed: number;
}

/** Groups a Kubernetes object by kind and namespace, and any other key by its first folder. */
function getKindAndNamespace({ place: parsedObjectKey, key }: Change): Pick<Group, 'kind' | 'namespace'> {
  if (parsedObjectKey === undefined) {
    const slashIndex = key.indexOf('/', 1);
    return { kind: slashIndex < 0 ? 'other keys' : formatKey(key.slice(0, slashIndex + 1)), namespace: null };
  }
  return { kind: formatResourceWithGroup(parsedObjectKey), namespace: parsedObjectKey.namespace ?? null };
}

function formatChangeTitle({ change: changeKind, place: parsedObjectKey, key }: Change): string {
  return `${changeKind} ${formatAsKubectlNameOrKey(key, parsedObjectKey)}`;
}

function formatChangeLines(
  { before, after }: Change,
  options: Parameters<typeof diffValueLines>[2],
): readonly string[] {
  const lines = diffValueLines(before, after, options);
  return lines.length > 0 ? lines : [' The content is the same; only its encoding differs.'];
}

/** The `--json` result without the differences. @json . */
function toSummaryDocument(
  sides: readonly OpenedSide[],
  changeCounts: ChangeCounts,
  leftOut: Record<'key' | 'object', number>,
) {
  const [beforeSide, afterSide] = sides.map(({ view: { title, revision }, snapshot }) => ({
    title,
    revision,
    cluster: snapshot?.summary.cluster ?? null,
  }));
  return {
    before: beforeSide!,
    after: afterSide!,
    differ: changeCounts.count,
    summary: changeCounts.listCountsByKindAndNamespace().map((group) => ({ ...group })),
    leftOut: { keys: leftOut.key, objects: leftOut.object },
  };
}

/** One difference in the `--json` result. @json .differences[] */
function toChangeDocument(
  { change: changeKind, key, place: parsedObjectKey, before, after, lookAfter: externalStateWarning }: Change,
  hideSecrets: SecretHider,
) {
  const { group = null, resource = null, namespace = null, name = null } = parsedObjectKey ?? {};
  return {
    change: changeKind,
    ...toTextOrBase64Field('key', key),
    group,
    resource,
    namespace,
    name,
    before: toValueDocument(before, hideSecrets),
    after: toValueDocument(after, hideSecrets),
    lookAfter: externalStateWarning ?? null,
  };
}
