import { KlosetError } from '@etcd-kloset/errors';
import { KlosetStoreError } from '@etcd-kloset/kloset';
import { deserializeError, serializeError } from './portable-error.ts';

/** Simulates sending an error from a worker thread. */
const moved = (error: unknown): Error => deserializeError(structuredClone(serializeError(error)));

describe('an error sent from a worker thread', () => {
  it('stays a KlosetStoreError with all its fields', () => {
    const error = new KlosetStoreError('object.rotten', 'it is damaged', {
      advice: 'mend it',
      retryable: true,
      context: { object: 'x', size: 5 },
    });
    const back = moved(error);
    expect(back).toBeInstanceOf(KlosetStoreError);
    expect(back).toMatchObject({
      message: 'it is damaged',
      code: 'object.rotten',
      advice: 'mend it',
      retryable: true,
      context: { object: 'x', size: 5 },
    });
    expect(back.stack).toBe(error.stack);
  });

  it('keeps the code and advice of another KlosetError without becoming a store error', () => {
    const back = moved(new KlosetError('bbolt.read', 'it could not be read', { advice: 'look at the disk' }));
    expect(back).toBeInstanceOf(KlosetError);
    expect(back).not.toBeInstanceOf(KlosetStoreError);
    expect(back).toMatchObject({ code: 'bbolt.read', advice: 'look at the disk', retryable: false });
  });

  it('keeps the code of a system error and the message of any other error', () => {
    const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
    expect(moved(full)).toMatchObject({ code: 'ENOSPC', message: full.message });
    const plain = moved(new TypeError('x is not a function'));
    expect(plain.message).toBe('x is not a function');
    expect('code' in plain).toBe(false);
    expect(moved({ odd: 1 }).message).toBe('{"odd":1}');
  });
});
