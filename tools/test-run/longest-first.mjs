import { createRequire } from 'node:module';
import { divideIntoShards, sortLongestFirst } from './durations.ts';

/** The sequencer is a dependency of Jest and not of this repository, so it is resolved from Jest's folder. */
const { default: TestSequencer } = createRequire(createRequire(import.meta.url).resolve('jest'))(
  '@jest/test-sequencer',
);

/** Orders and shards the test files by their committed durations, which are the same on every machine. */
export default class LongestFirst extends TestSequencer {
  sort(tests) {
    return sortLongestFirst(tests);
  }

  shard(tests, { shardIndex, shardCount }) {
    return divideIntoShards(tests, shardCount)[shardIndex - 1];
  }
}
