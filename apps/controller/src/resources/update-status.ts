import { isDeepStrictEqual } from 'node:util';
import { hasKubeStatus } from '../errors.ts';
import { type KubeClient } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildResourcePath } from './api-group.ts';

/** Writes the status of a resource, unless it is unchanged. */
export async function updateStatus<Status>(
  kube: Pick<KubeClient, 'replace'>,
  plural: Parameters<typeof buildResourcePath>[0],
  object: KubeObject & { readonly status?: Status },
  status: Status,
): Promise<void> {
  if (isDeepStrictEqual(status, object.status)) return;
  const { namespace, name } = object.metadata;
  try {
    await kube.replace(`${buildResourcePath(plural, { namespace, name })}/status`, { ...object, status });
  } catch (error) {
    // The resource was deleted (404) or changed concurrently (409). The next round handles both.
    if (!hasKubeStatus(error, 404) && !hasKubeStatus(error, 409)) throw error;
  }
}
