import { sampleBackupJob, sampleSealJob } from './spec-support/job-data.ts';
import { checkJobData, validateReceivedJobData } from './job-data.ts';

describe('job data', () => {
  it('loses the fields that a newer version added when a worker receives it', () => {
    const backup = sampleBackupJob();
    expect(validateReceivedJobData('backups', { ...backup, priority: 'high' })).toEqual(backup);
    const encryptionJob = sampleSealJob();
    const newer = { ...encryptionJob, chunk: { ...encryptionJob.chunk, part: 1 }, hint: {} };
    expect(validateReceivedJobData('chunks', newer)).toEqual(encryptionJob);
    expect(newer.chunk.part).toBe(1);
  });

  it('is rejected if a known field is invalid or the version differs', () => {
    expect(() =>
      validateReceivedJobData('backups', { ...sampleBackupJob(), step: 'dance', more: 1 }),
    ).toThrow(/step/);
    expect(() => validateReceivedJobData('backups', { ...sampleBackupJob(), version: 2 })).toThrow(/version/);
    expect(() => validateReceivedJobData('backups', undefined)).toThrow(/not valid/);
  });

  it('may not have unknown fields when it is added, or when it is a backup request', () => {
    expect(() => checkJobData('backups', { ...sampleBackupJob(), priority: 'high' })).toThrow(/priority/);
    const request = { version: 1, request: sampleBackupJob().backup, cluster: 'prod', trigger: 'queue' };
    expect(validateReceivedJobData('requests', request)).toEqual(request);
    expect(() => validateReceivedJobData('requests', { ...request, lables: {} })).toThrow(/lables/);
  });
});
