import { stat } from 'node:fs/promises';
import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import { type KeyView, viewCluster, viewDataDir, viewFile } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { type diffOptions } from '../commands/diff.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { UsageError } from '../usage-error.ts';
import { resolveRestorePoint } from './resolve-restore-point.ts';
import { buildEtcdConnectionSettings } from './etcd-connection.ts';
import { type ReadWithThaw, catchColdStorageExit, withNamedSnapshotView } from './with-snapshot-view.ts';
import { withStore } from './with-store.ts';

type SidesInvocation = Invocation<typeof diffOptions>;

/** One of the two states that `diff` compares. */
interface Side {
  readonly kind: 'snapshot' | 'live' | 'file' | 'folder';
  readonly name: string;
  readonly revision: number | undefined;
  readonly time?: Date | undefined;
}

export interface OpenedSide {
  readonly kind: Side['kind'];
  readonly view: KeyView;
  readonly snapshot?: OpenedSnapshot;
  readonly readWithThaw: ReadWithThaw;
}

/**
 * Opens the named states for the duration of `work`: snapshots in a store, the live cluster, snapshot files
 * or data directories.
 */
export async function withDiffSides(
  invocation: SidesInvocation,
  names: readonly string[],
  work: (sides: readonly OpenedSide[]) => Promise<ExitCode>,
): Promise<ExitCode> {
  const sides = await Promise.all(names.map(parseSide));
  const [firstSide, ...otherSides] = sides as [Side, ...Side[]];
  const { revision, store, time } = invocation.options;
  if (revision !== undefined && firstSide.revision !== undefined)
    throw new UsageError(`--revision and ${names[0]!} both specify a revision.`, 'Give one of them.');
  if (time !== undefined && firstSide.kind !== 'snapshot')
    throw new UsageError(
      `--time needs a snapshot in a store, but ${names[0]!} is not one.`,
      'Give `latest`, or the id of a snapshot.',
    );
  const requestedSides = [{ ...firstSide, revision: firstSide.revision ?? revision, time }, ...otherSides];
  if (!sides.some(({ kind }) => kind === 'snapshot'))
    return withOpenedSides(invocation, requestedSides, undefined, work);
  if (store === undefined) {
    const { name } = sides.find(({ kind }) => kind === 'snapshot')!;
    throw new UsageError(
      `--store is missing: ${name} refers to a snapshot in a store.`,
      'Give --store STORE, or set ETCD_KLOSET_STORE. Write ./NAME for a file.',
    );
  }
  return catchColdStorageExit(() =>
    withStore({ ...invocation, options: { ...invocation.options, store } }, 'decrypt', (openedStore, ring) =>
      withOpenedSides(invocation, requestedSides, { store: openedStore, ring }, work),
    ),
  );
}

/** Opens the sides in order, and closes them in reverse order. */
async function withOpenedSides(
  invocation: SidesInvocation,
  [side, ...otherSides]: readonly Side[],
  store: { readonly store: Store; readonly ring: KeyRing } | undefined,
  work: (sides: readonly OpenedSide[]) => Promise<ExitCode>,
): Promise<ExitCode> {
  if (side === undefined) return work([]);
  const { kind, name: reference, ...revisionAndTime } = side;
  const openRemainingSidesAndRun = (openedSide: Omit<OpenedSide, 'kind'>): Promise<ExitCode> =>
    withOpenedSides(invocation, otherSides, store, (remainingSides) =>
      work([{ kind, ...openedSide }, ...remainingSides]),
    );
  if (kind === 'snapshot') {
    const { cluster } = invocation.options;
    const restorePoint = await resolveRestorePoint(
      store!,
      reference,
      { time: undefined, ...revisionAndTime, cluster, isStartOfRange: true },
      invocation,
    );
    return withNamedSnapshotView(invocation, { ...store!, ...restorePoint }, (view, readWithThaw, snapshot) =>
      openRemainingSidesAndRun({ view, readWithThaw, snapshot }),
    );
  }
  const corruptionWarnings: string[] = [];
  const view = await openLiveOrLocalView(invocation, side, (warning) => corruptionWarnings.push(warning));
  corruptionWarnings.forEach(invocation.report.warn);
  try {
    const exitCode = await openRemainingSidesAndRun({ view, readWithThaw: (_, readData) => readData() });
    return corruptionWarnings.length === 0 ? exitCode : PARTIAL_SUCCESS;
  } finally {
    await view.close();
  }
}

async function openLiveOrLocalView(
  invocation: SidesInvocation,
  { kind, name, revision }: Side,
  onCorruption: (warning: string) => void,
): Promise<KeyView> {
  const { signal } = invocation;
  if (kind === 'live')
    return viewCluster(await buildEtcdConnectionSettings(invocation), { revision, signal });
  return (kind === 'folder' ? viewDataDir : viewFile)(name, { revision, signal, warn: onCorruption });
}

const AT_REVISION = /^(.+)@(\d{1,15})$/s;
const REFERENCE = /^(latest|\d{1,8}(t\d*(z(-[\da-f]*)?)?)?)$/i;

async function parseSide(text: string): Promise<Side> {
  const kindOfWholeArgument = await detectSideKind(text);
  if (kindOfWholeArgument !== undefined)
    return { kind: kindOfWholeArgument, name: text, revision: undefined };
  const [, name = text, revision] = AT_REVISION.exec(text) ?? [];
  const kindWithoutRevisionSuffix = await detectSideKind(name);
  if (kindWithoutRevisionSuffix !== undefined)
    return {
      kind: kindWithoutRevisionSuffix,
      name,
      revision: revision === undefined ? undefined : Number(revision),
    };
  throw new UsageError(
    `${text} is neither a snapshot nor an existing file or folder.`,
    'Give `latest`, a snapshot id or id prefix, `live`, a snapshot file, or an etcd data directory.',
  );
}

/** A name that looks like a snapshot reference is treated as a snapshot. A file with such a name must be given as ./NAME. */
async function detectSideKind(name: string): Promise<Side['kind'] | undefined> {
  if (name === 'live') return 'live';
  if (REFERENCE.test(name)) return 'snapshot';
  const stats = await stat(name).catch(() => undefined);
  return stats && (stats.isDirectory() ? 'folder' : 'file');
}
