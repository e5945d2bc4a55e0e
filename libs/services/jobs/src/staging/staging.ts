import { type Redis } from 'ioredis';
import { type ChunkRef, type StoredChunk, type ReportedChunk } from '../backup/chunk-job.ts';
import { JobsError } from '../errors.ts';
import { disconnect, type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { type RedisScript, runScript } from '../redis/run-script.ts';
import {
  ARRIVED,
  BEGIN,
  END,
  END_BACKUP,
  LEAVE,
  RESERVE,
  REPLACE_WITH_ENCRYPTED,
  STATE,
  STORED,
  SWEEP,
  USAGE,
} from './staging-scripts.ts';
import { waitForSpace } from './wait-for-space.ts';
import { type NumberedChunk, watchStoredChunks } from './watch-stored-chunks.ts';

/** The state of a chunk on its way through the staging area. */
export type ChunkState =
  /** The chunk is staged, encrypted with the staging key, and waits for a chunk worker. */
  | { readonly form: 'plain'; readonly size: number }
  /** A chunk worker has turned the chunk into a store object, which waits for upload. */
  | { readonly form: 'sealed'; readonly digest: string; readonly size: number }
  | ({ readonly form: 'stored' } & StoredChunk)
  /** The chunk was never staged or has expired. The backup must read etcd again. */
  | { readonly form: 'lost' }
  /** A newer attempt has replaced the chunk's attempt, so the chunk can be ignored. */
  | { readonly form: 'superseded' };

/** The last part of a draft's lease name. For a chunk, that part is its sequence number. */
const DRAFT = 'draft';

export interface StagingLimits {
  /** The limit for all staged chunks. Drafts do not count towards it. */
  readonly totalBytes: number;
  /** The limit for one store, so that a slow store leaves space for the others. */
  readonly perStoreBytes: number;
  /** The limit for the chunks of one backup. */
  readonly perBackupBytes: number;
  /**
   * Staged data expires after this time. It must exceed the longest store outage that backups should survive.
   */
  readonly expiryMs: number;
}

/** The maximum size of a draft, which holds what the commit step needs. */
export const MAX_DRAFT_BYTES = 64 * 1024 * 1024;

/**
 * A reservation expires if its data does not arrive within this time, for example because the writer died.
 */
const RESERVED_MS = 60_000;
/**
 * A waiting writer polls at least ten times a second. It loses its position after this long without a poll.
 */
const WAITER_TIMEOUT_MS = 10_000;

export interface StagingUsage {
  /** The bytes of all chunks, including reservations. */
  readonly total: number;
  readonly byStore: Readonly<Record<string, number>>;
  /** The bytes of each backup, including its draft. */
  readonly byBackup: Readonly<Record<string, number>>;
}

type AttemptRef = Omit<ChunkRef, 'sequence'>;

/**
 * The staging area holds chunks in Redis while they pass from worker to worker. Callers encrypt the data. Its
 * size is limited, and abandoned data expires. Only the current attempt of a backup may stage chunks. Every
 * method is idempotent.
 */
export class Staging {
  readonly limits: StagingLimits;
  readonly #redis: RedisHandle;
  readonly #stagingKeyPrefix: string;
  #chunkDataConnection: Redis | undefined;

  constructor(redis: RedisHandle, limits: StagingLimits) {
    this.#redis = redis;
    this.#stagingKeyPrefix = keys.staging(redis.prefix);
    this.limits = limits;
  }

  /** Makes this the current attempt of the backup and frees the data of the previous one. */
  async beginAttempt(backupId: string, attemptId: string, store: string): Promise<void> {
    await this.#runScript(BEGIN, backupId, attemptId, store, this.limits.expiryMs);
  }

  async isCurrent({ backup: backupId, attempt: attemptId }: AttemptRef): Promise<boolean> {
    return (
      (await orRedisError(this.#redis.client.hget(this.#buildKey('backup', backupId), 'attempt'))) ===
      attemptId
    );
  }

  /** Frees the chunks, the draft and the results of an attempt. */
  async endAttempt(backupId: string, attemptId: string): Promise<void> {
    await this.#runScript(END, backupId, attemptId);
  }

  /** Frees everything that a finished backup has staged, in any attempt. */
  async endBackup(backupId: string): Promise<void> {
    await this.#runScript(END_BACKUP, backupId);
  }

  /**
   * Waits for space and then stages a chunk. Throws `staging.superseded`, or the signal's reason on abort.
   * Anything left behind by a failure expires within a minute.
   */
  async reserveAndPut(ref: ChunkRef, store: string, bytes: Uint8Array, signal?: AbortSignal): Promise<void> {
    await this.#reserveAndWrite(ref, String(ref.sequence), store, bytes, signal);
  }

  /** Returns the state of a chunk. A retried job checks this first to skip steps that are already done. */
  async stateOf(ref: ChunkRef): Promise<ChunkState> {
    return parseChunkState(await this.#runScript(STATE, ref.backup, ref.attempt, ref.sequence));
  }

  /** Returns the chunk as it was staged, or `undefined` if it is missing. `stateOf` explains why. */
  async getPlain(ref: ChunkRef): Promise<Buffer | undefined> {
    return await this.#readData(buildLeaseName(ref, String(ref.sequence)));
  }

  /**
   * Replaces a staged chunk with its encrypted store object. If two workers do this, the first one wins and
   * both receive its digest. Throws `staging.lost` if there is nothing to replace, or `staging.superseded`.
   *
   * @param mac authenticates the object to the worker that commits the backup
   */
  async replaceBySealed(ref: ChunkRef, bytes: Uint8Array, digest: string, mac: string): Promise<StoredChunk> {
    const leaseName = buildLeaseName(ref, String(ref.sequence));
    await this.#writeData(`${leaseName}:${digest}`, bytes);
    const state = parseChunkState(
      await this.#runScript(
        REPLACE_WITH_ENCRYPTED,
        ref.backup,
        ref.attempt,
        ref.sequence,
        digest,
        bytes.length,
        this.limits.expiryMs,
        mac,
      ),
    );
    if (state.form === 'superseded') throw supersededError(ref);
    if (state.form !== 'sealed' && state.form !== 'stored') throw chunkLostError(ref);
    return { digest: state.digest, size: state.size };
  }

  /** Returns the encrypted store object, or `undefined` if it is missing. `stateOf` explains why. */
  async getSealed(ref: ChunkRef, digest: string): Promise<Buffer | undefined> {
    return await this.#readData(`${buildLeaseName(ref, String(ref.sequence))}:${digest}`);
  }

  /**
   * Records that a chunk is in the store, frees its data and notifies waiting readers. Returns false if the
   * attempt is superseded.
   */
  async stored(ref: ChunkRef, { digest, size }: StoredChunk): Promise<boolean> {
    const { expiryMs } = this.limits;
    return (
      (await this.#runScript(STORED, ref.backup, ref.attempt, ref.sequence, digest, size, expiryMs)) === 1
    );
  }

  /** Returns the stored chunks of an attempt by sequence number. */
  async results(backupId: string, attemptId: string): Promise<Map<number, ReportedChunk>> {
    const [chunkTextsBySequence, macsBySequence] = await Promise.all(
      ['results', 'macs'].map((keyKind) =>
        orRedisError(this.#redis.client.hgetall(this.#buildKey(keyKind, backupId, attemptId))),
      ),
    );
    return new Map(
      Object.entries(chunkTextsBySequence!).map(([sequence, digestAndSizeText]) => [
        Number(sequence),
        { ...parseStoredChunk(digestAndSizeText), mac: macsBySequence![sequence] },
      ]),
    );
  }

  /**
   * Yields each chunk of the attempt once when it is stored, starting with those already stored, until
   * `signal` is aborted.
   */
  waitForStored(
    backupId: string,
    attemptId: string,
    signal: AbortSignal,
  ): AsyncGenerator<NumberedChunk, void, undefined> {
    const [streamKey, macsKey] = ['stored', 'macs'].map((keyKind) =>
      this.#buildKey(keyKind, backupId, attemptId),
    );
    return watchStoredChunks(this.#redis, { stream: streamKey!, macs: macsKey! }, signal);
  }

  /**
   * Stages the encrypted draft that the commit step needs. This never waits for space, because space is freed by commits.
   */
  async putDraft(ref: AttemptRef, store: string, bytes: Uint8Array, signal?: AbortSignal): Promise<void> {
    if (bytes.length > MAX_DRAFT_BYTES) {
      throw new JobsError(
        'staging.too-large',
        `The backup's draft of ${bytes.length} bytes is too large for the staging area.`,
        {
          advice: 'Take the first backup of this cluster with the command line.',
          context: { bytes: bytes.length, limit: MAX_DRAFT_BYTES },
        },
      );
    }
    await this.#reserveAndWrite(ref, DRAFT, store, bytes, signal);
  }

  async getDraft(ref: AttemptRef): Promise<Buffer | undefined> {
    return await this.#readData(buildLeaseName(ref, DRAFT));
  }

  async usage(): Promise<StagingUsage> {
    const counterNamesAndValues = (await this.#runScript(USAGE)) as string[];
    const bytesByStore: Record<string, number> = {};
    const bytesByBackup: Record<string, number> = {};
    let totalBytes = 0;
    for (let index = 0; index < counterNamesAndValues.length; index += 2) {
      const [scope = '', storeOrBackupName = ''] = counterNamesAndValues[index]!.split('/');
      const stagedByteCount = Number(counterNamesAndValues[index + 1]);
      if (scope === 'store') bytesByStore[storeOrBackupName] = stagedByteCount;
      else if (scope === 'backup') bytesByBackup[storeOrBackupName] = stagedByteCount;
      else totalBytes = stagedByteCount;
    }
    return { total: totalBytes, byStore: bytesByStore, byBackup: bytesByBackup };
  }

  /** Releases expired leases and recomputes the usage counters. Call it about once a minute. */
  async sweep(): Promise<{ ended: number }> {
    return { ended: (await this.#runScript(SWEEP)) as number };
  }

  /** Closes the data connection. The Redis handle passed to the constructor stays open. */
  close(): void {
    if (this.#chunkDataConnection !== undefined) disconnect(this.#chunkDataConnection);
    this.#chunkDataConnection = undefined;
  }

  async #reserveAndWrite(
    ref: AttemptRef,
    leaseSuffix: string,
    store: string,
    bytes: Uint8Array,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<void> {
    const {
      perBackupBytes: perBackupLimitBytes,
      perStoreBytes: perStoreLimitBytes,
      totalBytes: totalLimitBytes,
      expiryMs,
    } = this.limits;
    const leaseName = buildLeaseName(ref, leaseSuffix);
    const tryReserveAndWrite = async (): Promise<boolean> => {
      const reservationReply = await this.#runScript(
        RESERVE,
        ...[ref.backup, ref.attempt, leaseSuffix, store, bytes.length],
        ...[
          perBackupLimitBytes,
          perStoreLimitBytes,
          totalLimitBytes,
          RESERVED_MS,
          expiryMs,
          WAITER_TIMEOUT_MS,
        ],
      );
      if (reservationReply === 'superseded') throw supersededError(ref);
      if (reservationReply === 'known') return true;
      if (reservationReply === 'wait') return false;
      await this.#writeData(leaseName, bytes);
      const writeConfirmationReply = await this.#runScript(
        ARRIVED,
        ref.backup,
        ref.attempt,
        leaseSuffix,
        expiryMs,
      );
      if (writeConfirmationReply === 'superseded') throw supersededError(ref);
      return writeConfirmationReply === 'ok';
    };
    const leaveWaitingLists = (): Promise<unknown> => this.#runScript(LEAVE, leaseName, store);
    await waitForSpace(tryReserveAndWrite, leaveWaitingLists, signal, expiryMs);
  }

  /** Writes data with a short expiry. The script that records the data extends the expiry. */
  async #writeData(name: string, bytes: Uint8Array): Promise<void> {
    const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    await orRedisError(
      this.#getChunkDataConnection().set(this.#buildKey('data', name), value, 'PX', RESERVED_MS),
    );
  }

  async #readData(name: string): Promise<Buffer | undefined> {
    return (
      (await orRedisError(this.#getChunkDataConnection().getBuffer(this.#buildKey('data', name)))) ??
      undefined
    );
  }

  /**
   * Chunk data uses a separate connection, so that large transfers do not delay lock renewals and job
   * fetches.
   */
  #getChunkDataConnection(): Redis {
    this.#chunkDataConnection ??= this.#redis.duplicateForBlocking();
    return this.#chunkDataConnection;
  }

  #buildKey(...rest: readonly string[]): string {
    return `${this.#stagingKeyPrefix}:${rest.join(':')}`;
  }

  async #runScript(script: RedisScript, ...args: readonly (string | number)[]): Promise<unknown> {
    return await runScript(this.#redis.client, script, this.#stagingKeyPrefix, args);
  }
}

/** Returns the number and total size of an attempt's stored chunks, for progress displays. */
export async function countStoredChunks(
  { client, prefix }: RedisHandle,
  { backup: backupId, attempt: attemptId }: Omit<ChunkRef, 'sequence'>,
): Promise<{ readonly chunks: number; readonly bytes: number }> {
  const storedChunkTexts = await orRedisError(
    client.hvals(keys.staging(prefix, 'results', backupId, attemptId)),
  );
  return {
    chunks: storedChunkTexts.length,
    bytes: storedChunkTexts.reduce(
      (sum, digestAndSizeText) => sum + parseStoredChunk(digestAndSizeText).size,
      0,
    ),
  };
}

function supersededError(ref: AttemptRef): JobsError {
  return new JobsError(
    'staging.superseded',
    `Attempt ${ref.attempt} of the backup is no longer the current attempt.`,
    {
      retryable: true,
    },
  );
}

function chunkLostError(ref: ChunkRef): JobsError {
  return new JobsError(
    'staging.lost',
    `Chunk ${ref.sequence} of the backup is no longer in the staging area.`,
    {
      advice: 'Raise limits.stagingExpiryMs if uploads to the store take longer than that.',
      retryable: true,
    },
  );
}

/** Parses a script reply of the form [form, digest, size]. */
function parseChunkState(answer: unknown): ChunkState {
  const [form, digest, size] = answer as [ChunkState['form'], string | undefined, number | undefined];
  switch (form) {
    case 'plain':
      return { form, size: size! };
    case 'sealed':
    case 'stored':
      return { form, digest: digest!, size: size! };
    case 'lost':
    case 'superseded':
      return { form };
  }
}

function parseStoredChunk(digestAndSizeText: string): StoredChunk {
  const [digest = '', size = ''] = digestAndSizeText.split(':');
  return { digest, size: Number(size) };
}

function buildLeaseName(
  { backup: backupId, attempt: attemptId }: Omit<ChunkRef, 'sequence'>,
  leaseSuffix: string,
): string {
  return `${backupId}/${attemptId}/${leaseSuffix}`;
}
