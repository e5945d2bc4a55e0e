import { toJson, type ValueDecryptor } from '@etcd-kloset/kubernetes';
import {
  toTextOrBase64Field,
  type Change,
  changesBetween,
  type ChangesOptions,
  listChunksForEntries,
  listEntriesForNameLookup,
  listEntriesForChanges,
  formatKey,
  type KeyView,
  resolveKeyRange,
} from '@etcd-kloset/inspect';
import { type WantedChunks } from '@etcd-kloset/restore';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type diffOptions } from '../commands/diff.ts';
import {
  diffValueLines,
  formatKind,
  formatKeyName,
  diffLineStyle,
  valueDocument,
} from '../output/value-diff.ts';
import { formatCount, plural } from '../output/format.ts';
import { TextBuffer } from '../output/text-buffer.ts';
import { type LineStyler } from '../output/escaping-writer.ts';
import { formatTable } from '../output/table.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { type OpenedSide, withDiffSides } from '../store/diff-sides.ts';

type DiffInvocation = Invocation<typeof diffOptions>;

export const diff: Action<typeof diffOptions> = async (invocation) => {
  const [a, b, prefixArgument] = invocation.arguments as [string, string, string | undefined];
  return withDiffSides(invocation, [a, b], async (sides) => {
    const [before, after] = sides as [OpenedSide, OpenedSide];
    const opener = await loadValueDecryptor(
      sides.flatMap(({ snapshot }) => snapshot ?? []),
      invocation.options.encryptionConfig,
      invocation.signal,
    );
    const { namespace, prefix: isPrefix } = invocation.options;
    const createNameLookupChunkLister = (view: KeyView) => async () =>
      listChunksForEntries(await listEntriesForNameLookup(view, namespace));
    const range = await before.reading(createNameLookupChunkLister(before.view), () =>
      after.reading(createNameLookupChunkLister(after.view), () =>
        resolveKeyRange([before.view, after.view], prefixArgument, namespace, isPrefix),
      ),
    );
    const listChangedEntries = () =>
      listEntriesForChanges(before.view, after.view, {
        ...range,
        withNoise: invocation.options.includeNoise,
      });
    // If both snapshots belong to one cluster, a single retrieval from cold storage covers both.
    const isOneCluster =
      before.snapshot !== undefined && before.snapshot.cluster.id === after.snapshot?.cluster.id;
    const listAfterSideChunks = async (): Promise<WantedChunks> => {
      const changedEntries = await listChangedEntries();
      return listChunksForEntries(
        isOneCluster ? [...changedEntries.before, ...changedEntries.after] : changedEntries.after,
      );
    };
    return before.reading(
      async () => listChunksForEntries((await listChangedEntries()).before),
      () =>
        after.reading(listAfterSideChunks, () =>
          printDifferences(invocation, before, after, { ...range, opener }),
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
  const { summary: isSummary = false, includeNoise: withNoise = false, showSecrets = false } = options;
  const tally = new ChangeCounts();
  const outputBuffer = new TextBuffer(options.spoolDir);
  try {
    const leftOut = { key: 0, object: 0 };
    const changes = changesBetween(before.view, after.view, {
      ...range,
      withNoise,
      onNoise: (noiseKind) => leftOut[noiseKind]++,
      signal,
    });
    for await (const change of changes) {
      const isFirst = tally.count === 0;
      tally.add(change);
      if (isSummary) continue;
      if (report.json)
        outputBuffer.add(`${isFirst ? '' : ',\n'}${toJson(changeDocument(change, showSecrets))}`);
      else
        outputBuffer.add(
          `\n${[formatChangeTitle(change), ...formatChangeLines(change, { withNoise, showSecrets })].join('\n')}\n`,
        );
    }
    const sides = [before, after] as const;
    if (report.json) {
      const head = toJson(summaryDocument(sides, tally, leftOut));
      await report.pieces(isSummary ? [`${head}\n`] : streamJsonResult(head, outputBuffer));
    } else if (tally.count > 0) {
      await report.pieces(streamTextResult(sides, tally, outputBuffer, isSummary), lineStyle);
    } else {
      report.note(`nothing differs between ${sides.map(formatSide).join(' and ')}`);
    }
    if (leftOut.key + leftOut.object > 0) report.note(formatOmitted(leftOut));
    return tally.count === 0 ? 0 : 1;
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
  tally: ChangeCounts,
  outputBuffer: TextBuffer,
  isSummary: boolean,
): Generator<string> {
  yield `before  ${formatSide(sides[0])}\nafter   ${formatSide(sides[1])}\n\n`;
  if (isAfterRestore(sides) && tally.lookAfter.length > 0) {
    yield 'After a restore, check these objects first. They represent resources outside etcd, which a restore does not affect:\n';
    yield `${tally.lookAfter.map((line) => `  ${line}`).join('\n')}\n\n`;
  }
  yield `${tally.formatTable(!isSummary)}\n`;
  yield* outputBuffer.readPieces();
}

const lineStyle: LineStyler = (line) =>
  /^(added|removed|changed) /.test(line) ? 'bold' : diffLineStyle(line);

function formatSide({ view, snapshot }: OpenedSide): string {
  const clusterSuffix = snapshot === undefined ? '' : ` of ${snapshot.summary.cluster}`;
  return `${view.title}${clusterSuffix}, revision ${formatCount(view.revision)}`;
}

/**
 * Guesses whether the user is reviewing a restore. Two snapshots of a running cluster differ in nodes and
 * volumes every day, so they get no warning.
 */
function isAfterRestore(sides: readonly OpenedSide[]): boolean {
  return sides.some(({ is }) => is !== 'snapshot');
}

function formatOmitted({ key, object }: { readonly key: number; readonly object: number }): string {
  const parts = [
    ...(key === 0 ? [] : [`${plural(key, 'event or lease', 'events and leases')}, which were not compared`]),
    ...(object === 0
      ? []
      : [
          `${plural(object, 'object')} in which only heartbeats, resource versions or similar fields changed`,
        ]),
  ];
  return `omitted: ${parts.join('; ')} (--include-noise shows them)`;
}

/** Counts the changes by kind and namespace. */
class ChangeCounts {
  count = 0;
  /** One line for each changed object that stands for a resource outside etcd. */
  readonly lookAfter: string[] = [];
  readonly #groups = new Map<string, Group>();

  add(change: Change): void {
    this.count++;
    const { kind, namespace } = groupForChange(change);
    const name = JSON.stringify([kind, namespace]);
    const group = this.#groups.get(name) ?? { kind, namespace, added: 0, removed: 0, changed: 0 };
    group[change.change]++;
    this.#groups.set(name, group);
    if (change.lookAfter !== undefined)
      this.lookAfter.push(`${formatChangeTitle(change)}: ${change.lookAfter.replace(/\s+/g, ' ')}`);
  }

  groups(): readonly Group[] {
    return [...this.#groups.values()];
  }

  /** @param isBrief merge the rows of a kind that changed in many namespaces */
  formatTable(isBrief: boolean): string {
    const groups = isBrief ? mergeNamespaceRows(this.groups()) : this.groups();
    const sum = (changeKind: Change['change']): string =>
      formatCount(groups.reduce((total, group) => total + group[changeKind], 0));
    return formatTable(
      [
        { title: 'KIND' },
        { title: 'NAMESPACE' },
        ...['ADDED', 'REMOVED', 'CHANGED'].map((title) => ({ title, right: true })),
      ],
      [
        ...groups.map(({ kind, namespace, added, removed, changed }) => [
          kind,
          namespace ?? '',
          ...[added, removed, changed].map(formatCount),
        ]),
        ...(groups.length > 1 ? [['total', '', sum('added'), sum('removed'), sum('changed')]] : []),
      ],
    );
  }
}

const MAX_NAMESPACE_ROWS = 8;

function mergeNamespaceRows(groups: readonly Group[]): readonly Group[] {
  const byKind = Map.groupBy(groups, ({ kind }) => kind);
  return [...byKind].flatMap(([kind, kindRows]) => {
    if (kindRows.length <= MAX_NAMESPACE_ROWS) return kindRows;
    const sum = (changeKind: Change['change']): number =>
      kindRows.reduce((total, group) => total + group[changeKind], 0);
    const namespace = `(${formatCount(kindRows.length)} namespaces)`;
    return [{ kind, namespace, added: sum('added'), removed: sum('removed'), changed: sum('changed') }];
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
function groupForChange({ place, key }: Change): Pick<Group, 'kind' | 'namespace'> {
  if (place === undefined) {
    const slash = key.indexOf('/', 1);
    return { kind: slash < 0 ? 'other keys' : formatKey(key.slice(0, slash + 1)), namespace: null };
  }
  return { kind: formatKind(place), namespace: place.namespace ?? null };
}

function formatChangeTitle({ change, place, key }: Change): string {
  return `${change} ${formatKeyName(key, place)}`;
}

function formatChangeLines(
  { before, after }: Change,
  options: Parameters<typeof diffValueLines>[2],
): readonly string[] {
  const lines = diffValueLines(before, after, options);
  return lines.length > 0 ? lines : [' The content is the same; only its encoding differs.'];
}

/** The `--json` result without the differences. @json . */
function summaryDocument(
  sides: readonly OpenedSide[],
  tally: ChangeCounts,
  leftOut: Record<'key' | 'object', number>,
) {
  const [before, after] = sides.map(({ view: { title, revision }, snapshot }) => ({
    title,
    revision,
    cluster: snapshot?.summary.cluster ?? null,
  }));
  return {
    before: before!,
    after: after!,
    differ: tally.count,
    summary: tally.groups().map((group) => ({ ...group })),
    leftOut: { keys: leftOut.key, objects: leftOut.object },
  };
}

/** One difference in the `--json` result. @json .differences[] */
function changeDocument({ change, key, place, before, after, lookAfter }: Change, showSecrets: boolean) {
  const { group = null, resource = null, namespace = null, name = null } = place ?? {};
  return {
    change,
    ...toTextOrBase64Field('key', key),
    group,
    resource,
    namespace,
    name,
    before: valueDocument(before, showSecrets),
    after: valueDocument(after, showSecrets),
    lookAfter: lookAfter ?? null,
  };
}
