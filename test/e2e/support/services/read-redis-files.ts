import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type RedisServer } from '@etcd-kloset/testing';

/**
 * Returns the content of all Redis files. The append-only file contains every write, including staged chunks.
 */
export function readRedisFiles({ folder }: RedisServer): Buffer {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  return Buffer.concat(files.map(({ parentPath, name }) => readFileSync(path.join(parentPath, name))));
}
