import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { CopyProcessor } from './copies/copy.processor.ts';
import { PutProcessor } from './put.processor.ts';

/** Writes encrypted chunks to stores, and replicates snapshots between stores. It holds no key of any store. */
@Module({ providers: [PutProcessor, CopyProcessor] })
class StorageWriterModule {}

export function createStorageWriterModule(boot: Boot): DynamicModule {
  return { module: StorageWriterModule, imports: [createBootModule(boot)] };
}
