/**
 * Reads the buckets and rows of a bbolt file and validates its structure, and writes compact bbolt files
 * sequentially. This library knows nothing about etcd.
 */

export { BoltError } from './bolt-error.ts';
export { LeafPage } from './format/leaf-page.ts';
export { META_AREA_BYTES, readNewestValidMeta } from './format/meta.ts';
export { readPageHeader } from './format/page-header.ts';
export { type BoltBucket } from './read/bolt-bucket.ts';
export { BoltFile } from './read/bolt-file.ts';
export { type ByteSource, memorySource } from './read/byte-source.ts';
export { createCachedFileSource } from './read/file-source.ts';
export { requireKeysWithinBounds } from './read/walk-leaves.ts';
export { type BoltPlan, BoltPlanner } from './write/page-layout-planner.ts';
export { BoltWriter } from './write/bolt-writer.ts';
export { BATCH_BYTES } from './write/tree-packer.ts';
