import { isDeepStrictEqual } from 'node:util';
import { clusterRequestSchema } from '@etcd-kloset/platform';
import { type ClusterView } from '../api/kloset-api.ts';

const schema = clusterRequestSchema.omit({
  name: true,
  credentials: true,
  attachments: true,
  credentialsTag: true,
});

/**
 * The type requires the API to return every field of a definition. A field that it omitted would cause a new
 * registration in every round.
 */
const KEYS: readonly (keyof ClusterView)[] = Object.keys(schema.shape) as (keyof typeof schema.shape)[];

/**
 * Whether the registered cluster equals this definition after defaults are applied. An invalid definition
 * never matches.
 */
export function matchesRegisteredDefinition(view: ClusterView, definition: object): boolean {
  const parseResult = schema.safeParse(definition);
  if (!parseResult.success) return false;
  const registeredFields = Object.fromEntries(KEYS.map((key) => [key, view[key]]));
  return isDeepStrictEqual(dropUndefined(registeredFields), dropUndefined(parseResult.data));
}

/** Drops undefined properties by a round trip through JSON. */
function dropUndefined(value: object): unknown {
  return JSON.parse(JSON.stringify(value)) as unknown;
}
