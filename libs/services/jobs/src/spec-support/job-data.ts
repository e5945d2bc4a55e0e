import { randomUUID } from 'node:crypto';
import { type BackupJob } from '../backup/backup-job.ts';
import { type CopyJob } from '../stores/store-jobs.ts';
import { type ChunkRef, type PutJob, type SealJob } from '../backup/chunk-job.ts';

export function sampleBackupJob(more: Partial<BackupJob> = {}): BackupJob {
  return {
    version: 1,
    backup: randomUUID(),
    cluster: 'production',
    store: 'main',
    trigger: 'api',
    requestedAt: new Date().toISOString(),
    step: 'read',
    ...more,
  };
}

function sampleChunkRef(more: Partial<ChunkRef> = {}): ChunkRef {
  return { backup: randomUUID(), attempt: randomUUID(), sequence: 0, ...more };
}

export function sampleSealJob(chunk: ChunkRef = sampleChunkRef()): SealJob {
  return { version: 1, chunk, store: 'main', cluster: 'c'.repeat(32), epoch: 1, bytes: 10, level: 3 };
}

export function samplePutJob(chunk: ChunkRef = sampleChunkRef()): PutJob {
  return { version: 1, chunk, store: 'main', cluster: 'c'.repeat(32), digest: 'd'.repeat(64), size: 10 };
}

export function sampleCopyJob(more: Partial<CopyJob> = {}): CopyJob {
  return {
    version: 1,
    from: 'main',
    to: 'offsite',
    cluster: 'production',
    folder: 'c'.repeat(32),
    snapshot: '20260101t000000000z-0123abcd',
    ...more,
  };
}
