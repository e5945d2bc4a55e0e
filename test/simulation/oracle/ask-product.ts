/* Restores as `etcd-kloset restore` does, and finds out which state of the model the file holds. */
import { buffer } from 'node:stream/consumers';
import { resolveRestorePoint } from '@etcd-kloset/catalog';
import { findOfferedPoint, isKlosetError } from '@etcd-kloset/errors';
import { withReadMemo } from '@etcd-kloset/kloset';
import { deriveSnapshotAtRevision, openSnapshot, streamOpenedSnapshot } from '@etcd-kloset/restore';
import { type RawRow, readKeyBucket } from '../model/encoding.ts';
import { type State, statesAfter } from '../model/etcd-model.ts';
import { CLUSTER_NAME, type SimulatedStore, type World } from '../world.ts';

export interface Question {
  /** Default: `latest`. */
  readonly snapshot?: string;
  readonly time?: Date | 'now' | undefined;
  readonly revision?: number | undefined;
}

export interface Restored {
  readonly revision: number;
  /** The states that the file may hold. There are several if they have the same rows, and none if it mixes two histories. */
  readonly states: readonly State[];
  readonly warnings: readonly string[];
  /** For a time: how much earlier the product says that the state can be. */
  readonly uncertaintyMs?: number | undefined;
  readonly verification: 'verified' | 'unverified' | 'mismatch' | undefined;
}

export interface Refused {
  readonly code: string;
  readonly refusal: string;
  /** The restore point that the refusal offers instead. */
  readonly offered?: Question | undefined;
}

export async function restore(
  world: World,
  { store: plainStore, keys }: Pick<SimulatedStore, 'store' | 'keys'>,
  question: Question,
): Promise<Restored | Refused> {
  const { snapshot: reference = 'latest', time, revision } = question;
  const { store, ring } = withReadMemo({ store: plainStore, ring: keys.owner });
  try {
    const point = await resolveRestorePoint(
      { store, ring },
      { reference, cluster: CLUSTER_NAME, time, revision },
    );
    const base = await openSnapshot(store, ring, point.snapshot, CLUSTER_NAME);
    const opened = point.revision === undefined ? base : await deriveSnapshotAtRevision(base, point.revision);
    const verification = (await opened.verify?.())?.status;
    const stream = await streamOpenedSnapshot(() => Promise.resolve(opened));
    const rows = readKeyBucket(await buffer(stream.parts));
    const restoredRevision = Math.max(1, opened.summary.revision);
    return {
      revision: restoredRevision,
      states: listStates(world).filter(
        (state) => state.revision === restoredRevision && holdsState(rows, state),
      ),
      warnings: point.warnings,
      uncertaintyMs: point.at?.uncertaintyMs,
      verification,
    };
  } catch (error) {
    if (!isKlosetError(error)) return { code: 'crash', refusal: String((error as Error).stack) };
    return {
      code: error.code,
      refusal: `${error.message} (${error.advice ?? 'no advice'})`,
      offered: findOfferedPoint(error),
    };
  }
}

function listStates({ etcd, otherEtcd }: World): State[] {
  return [...new Set([...etcd.periods, ...otherEtcd.periods].map(({ disk }) => disk.state))];
}

/** Whether the rows are all from the history of a state, and give its keys. */
function holdsState(rows: readonly RawRow[], state: State): boolean {
  const history = new Map(
    statesAfter(state, 0).flatMap((each) => each.rows.map((row) => [row.key.toString('hex'), row])),
  );
  const keys = new Map<string, unknown>();
  for (const { key, value } of rows) {
    const row = history.get(key.toString('hex'));
    if (row?.value.equals(value) !== true) return false;
    if (row.isTombstone) keys.delete(row.userKey);
    else keys.set(row.userKey, row);
  }
  return keys.size === state.keys.size && [...state.keys].every(([key, row]) => keys.get(key) === row);
}

export function describeQuestion({ snapshot = 'latest', time, revision }: Question): string {
  const point = time === undefined ? '' : ` --time ${time === 'now' ? time : time.toISOString()}`;
  return `restore ${snapshot}${point}${revision === undefined ? '' : ` --revision ${revision}`}`;
}

export function describeAnswer(answer: Restored | Refused): string {
  if ('refusal' in answer) return `${answer.code}: ${answer.refusal}`;
  const written = answer.states.map(({ writtenAt }) => new Date(writtenAt).toISOString()).join(' or ');
  return `revision ${answer.revision} written ${written || 'never'}, warnings ${JSON.stringify(answer.warnings)}`;
}
