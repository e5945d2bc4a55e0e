export { createStorageWriterModule } from './storage-writer.module.ts';
