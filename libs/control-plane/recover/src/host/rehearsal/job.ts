/* What the operator's machine asks of the sandbox, and what it gets back. All of it is plain data. */
import { type AttachedFile } from '@etcd-kloset/restore';
import { type Check } from '../../check-result.ts';
import { type Journal } from '../journal.ts';

/** These ports are always free, because the sandbox has its own network. */
export const ETCD_URL = 'http://127.0.0.1:2379';
export const ETCD_PEER_URL = 'http://127.0.0.1:2380';
export const API_SERVER_PORT = 6443;
export const MEMBER_NAME = 'rehearsal';

export interface RehearsalJob extends Pick<Journal, 'expected' | 'alarms'> {
  /** The private folder of this rehearsal. */
  readonly folder: string;
  readonly snapshotFile: string;
  readonly tools: { readonly restore: string; readonly etcd: string };
  readonly bumpRevision: number;
  readonly hasAuthentication: boolean;
  /** How long each server may take to become ready. */
  readonly timeoutMs: number;
  /** Undefined for an etcd without Kubernetes. */
  readonly apiServer: ApiServerPlan | undefined;
}

export interface ApiServerPlan {
  readonly image: string;
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** The attached files, named by their paths in the container. */
  readonly files: readonly AttachedFile[];
  /** The host files that the API server or the checks need, and that the backup lacks. */
  readonly missingFiles: readonly string[];
  readonly secretKeyPrefix: string;
  readonly encryptionConfig: string | undefined;
}

/**
 * `warning` means that the answer is unknown. Only the first line of `detail` is recorded in the store, where the hosts'
 * keys can read it, so object names and logs belong on later lines.
 */
export type RehearsalCheck = Check<'restore' | 'etcd' | 'files' | 'secrets' | 'api-server'>;
