import { listRemaining, type Revert } from './format-revert.ts';

it.each([
  [false, 'Use --encryption-config FILE.'],
  [true, 'Give the EncryptionConfiguration that the API server used when the value was written.'],
])(
  'the advice for an encrypted Secret depends on whether a configuration was given: %s',
  (hasEncryptionConfig, advice) => {
    const problem = 'The value is encrypted with the aescbc key "k1".';
    const unreadable = [{ place: { resource: 'secrets', namespace: 'shop', name: 'db' }, problem }];
    const revert = {
      incidentChanges: { unreadable },
      plan: { steps: [] },
      hasEncryptionConfig,
    } as unknown as Revert;
    expect(listRemaining(revert)).toEqual([{ object: 'secrets shop/db', reason: `${problem} ${advice}` }]);
  },
);
