import { setTimeout as sleep } from 'node:timers/promises';
import { type BackupResult } from '@etcd-kloset/jobs';

/** The replicas of the API, and a key for them. */
export interface Replicas {
  readonly urls: readonly string[];
  readonly key: string;
}

export interface JobAnswer {
  readonly id: string;
  readonly cluster: string;
  readonly store: string;
  readonly state: 'delayed' | 'queued' | 'running' | 'committed' | 'failed' | 'cancelled';
  readonly result?: BackupResult;
  readonly error?: { readonly code: string; readonly message: string };
}

export interface Answer<T> {
  readonly status: number;
  readonly body: T;
  readonly location: string | null;
  /** When the successful attempt was sent, and when its response arrived. */
  readonly sentAt: number;
  readonly answeredAt: number;
}

const REQUEST_TIMEOUT_MS = 4000;
const PAUSE_MS = 250;

/**
 * Sends a request to the replicas in turn until one gives a final response. It retries while a replica or
 * Redis is unavailable, and while an earlier request with the same `Idempotency-Key` is in progress.
 */
export async function requestWithFailover<T>(
  { urls, key }: Replicas,
  method: 'GET' | 'POST',
  path: string,
  options: { readonly idempotencyKey?: string; readonly signal?: AbortSignal } = {},
): Promise<Answer<T>> {
  const { idempotencyKey, signal } = options;
  for (let turn = Math.floor(Math.random() * urls.length); ; turn++) {
    signal?.throwIfAborted();
    const sentAt = Date.now();
    const answer = await fetch(urls[turn % urls.length]! + path, {
      method,
      headers: {
        authorization: `Bearer ${key}`,
        ...(idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }),
      },
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    })
      .then(async (response) => ({
        status: response.status,
        location: response.headers.get('location'),
        body: (await response.json()) as T,
      }))
      // The replica is down, or it died during the response.
      .catch(() => undefined);
    if (answer !== undefined && isFinal(answer)) return { ...answer, sentAt, answeredAt: Date.now() };
    await sleep(PAUSE_MS);
  }
}

function isFinal({ status, body }: { readonly status: number; readonly body: unknown }): boolean {
  if (status === 500) throw new Error(`the API has failed: ${JSON.stringify(body)}`);
  if (status === 503 || status === 429) return false;
  return (body as { code?: string }).code !== 'idempotency.under-way';
}
