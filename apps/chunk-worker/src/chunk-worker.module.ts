import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { EncryptionProcessor } from './encryption.processor.ts';

/** Compresses staged chunks, encrypts them to their store's public key, and queues them for the storage writer. */
@Module({ providers: [EncryptionProcessor] })
class ChunkWorkerModule {}

export function createChunkWorkerModule(boot: Boot): DynamicModule {
  return { module: ChunkWorkerModule, imports: [createBootModule(boot)] };
}
