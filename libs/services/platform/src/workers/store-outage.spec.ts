import { KlosetError } from '@etcd-kloset/errors';
import { StorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { isStoreOutage, recordOutageAndGetDeadline, makeOutageRetryableUntil } from './store-outage.ts';

const failed = (code: StorageErrorCode, retryable = false): StorageError =>
  new StorageError(code, 'It fails.', { retryable, advice: 'Repair it.' });

describe('a store that fails', () => {
  it.each(['storage.full', 'storage.missing', 'storage.read-only', 'storage.denied', 'storage.io'] as const)(
    'with %s is in an outage, so its jobs wait until a deadline',
    (code) => {
      const error = failed(code);
      expect(isStoreOutage(error)).toBe(true);
      expect(makeOutageRetryableUntil(error, 1000, 999)).toMatchObject({
        code,
        retryable: true,
        advice: 'Repair it.',
      });
      expect(makeOutageRetryableUntil(error, 1000, 1000)).toMatchObject({ code, retryable: false });
    },
  );

  it('with a retryable error is in an outage, whatever the code', () => {
    expect(isStoreOutage(failed('storage.not-found', true))).toBe(true);
  });

  it('with a permanent error is not in an outage', () => {
    for (const error of [
      failed('storage.not-found'),
      new KlosetError('object.malformed', 'x'),
      new Error('x'),
    ]) {
      expect(isStoreOutage(error)).toBe(false);
      expect(makeOutageRetryableUntil(error, 1000, 0)).toBe(error);
    }
  });
});

describe('the outage deadline of a job', () => {
  const HOUR = 3_600_000;

  interface Data {
    readonly outageSince?: string | undefined;
  }
  /** A job whose last attempt started `ranFor` milliseconds ago. */
  function jobThat(ranFor: number, outageSince?: string) {
    let data: Data = { outageSince };
    return {
      get data() {
        return data;
      },
      processedOn: Date.now() - ranFor,
      updateData: (changed: Data) => {
        data = changed;
        return Promise.resolve();
      },
    };
  }

  it('counts from the first attempt that hit the outage', async () => {
    const job = jobThat(1000);
    const deadline = await recordOutageAndGetDeadline(job, HOUR);
    expect(deadline).toBe(Date.parse(job.data.outageSince!) + HOUR);
    expect(await recordOutageAndGetDeadline(job, HOUR)).toBe(deadline);
  });

  it('restarts if an attempt ran for longer than the timeout', async () => {
    const before = new Date(Date.now() - 1.2 * HOUR).toISOString();
    expect(await recordOutageAndGetDeadline(jobThat(1000, before), HOUR)).toBeLessThan(Date.now());
    expect(await recordOutageAndGetDeadline(jobThat(1.1 * HOUR, before), HOUR)).toBeGreaterThan(Date.now());
  });
});
