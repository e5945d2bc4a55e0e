import { bodyOf, type paths } from '@etcd-kloset/client';
import { api } from '../../api/client.ts';
import { type RestorePoint } from '../restore-point.ts';
import { type Change, type Line, parseChange } from './changes.ts';

type Query = NonNullable<paths['/v1/snapshots/{snapshot}/diff']['get']['parameters']['query']>;

export interface Comparison {
  readonly from: RestorePoint;
  readonly to: RestorePoint;
  /** Whether to include events, leases and heartbeats. */
  readonly noise: boolean;
}

/**
 * Fetches a diff. The response ends with a summary line, which proves that it is complete and is not returned.
 *
 * @throws ApiProblem; Error if the response was cut off
 */
export async function fetchDiffLines(
  { from, to, noise: includesNoise }: Comparison,
  options: Query,
  signal: AbortSignal,
): Promise<Line[]> {
  const { cluster, store } = to;
  const query = {
    cluster,
    store,
    revision: to.atRevision,
    before: from.id,
    beforeRevision: from.atRevision,
    noise: includesNoise,
  };
  const params = { path: { snapshot: to.id }, query: { ...query, ...options } };
  const text = await bodyOf(api.GET('/v1/snapshots/{snapshot}/diff', { params, parseAs: 'text', signal }));
  const lines = text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as Line);
  if (lines.pop()?.change !== null) throw new Error('The response was cut off. Please retry.');
  return lines;
}

/** Lists the keys that differ. It requests no values, so it adds nothing to the audit log. */
export async function readChanges(comparison: Comparison, signal: AbortSignal): Promise<Change[]> {
  return (await fetchDiffLines(comparison, { keysOnly: true }, signal)).map(parseChange);
}
