import { type StorageCapabilities } from '@etcd-kloset/storage';
import { warnIfNoConditionalWrites } from './with-storage.ts';

describe('the warning about storage without conditional writes', () => {
  const collectWarnings = (exclusivePut: boolean): string[] => {
    const capabilities: StorageCapabilities = { durableFolders: true, exclusivePut, readOnlyObjects: false };
    const warnings: string[] = [];
    warnIfNoConditionalWrites({ capabilities } as Parameters<typeof warnIfNoConditionalWrites>[0], {
      warn: (warning) => warnings.push(warning),
    });
    return warnings;
  };

  it('is printed if a put may overwrite an object', () => {
    expect(collectWarnings(false)).toEqual([expect.stringContaining('does not support conditional writes')]);
  });

  it('is not printed if puts never overwrite', () => {
    expect(collectWarnings(true)).toEqual([]);
  });
});
