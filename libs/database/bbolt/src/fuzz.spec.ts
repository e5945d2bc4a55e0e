import * as fc from 'fast-check';

import { toDataView } from './format/bytes.ts';
import { readNewestValidMeta, writeMeta } from './format/meta.ts';
import { BoltFile } from './read/bolt-file.ts';
import { memorySource, type ByteSource } from './read/byte-source.ts';
import { codeThrownBy } from './spec-support/thrown-by.ts';
import { makeBucket, writeFile } from './spec-support/write-file.ts';
import { writtenByBbolt } from './spec-support/written-by-bbolt.ts';

const PAGE = 1024;

/**
 * Two intact files: one with a multi-level tree, overflow pages and an empty bucket, and one with inline
 * buckets and free pages.
 */
const originals = [
  writeFile(PAGE, [
    makeBucket('empty', 0, () => 0),
    makeBucket('mixed', 120, (row) => (row % 30 === 0 ? 3000 : row)),
    makeBucket('tiny', 400, () => 1),
  ]),
  writtenByBbolt('freelist'),
];

type Damage = (file: Uint8Array) => void;

const pages = originals[0]!.length / PAGE;
const pageNumber = fc.nat({ max: pages - 1 });
/** Positions near the start of a page, where the header and the elements usually are. */
const structural = fc.tuple(pageNumber, fc.nat({ max: 200 })).map(([page, at]) => page * PAGE + at);
const anywhere = fc.nat({ max: originals[0]!.length - 1 });
const position = fc.oneof(structural, anywhere);

const flippedBit = fc.tuple(position, fc.nat({ max: 7 })).map(([at, bit]): Damage => (file) => {
  file[at % file.length]! ^= 1 << bit;
});

const boundaryValue = fc.constantFrom(
  0,
  1,
  2,
  3,
  15,
  16,
  17,
  0x7f,
  0xff,
  1024,
  0xffff,
  0x7fff_ffff,
  0x8000_0000,
  0xffff_ffff,
);
const overwrittenWord = fc
  .tuple(structural, fc.oneof(boundaryValue, pageNumber))
  .map(([at, word]): Damage => (file) => {
    const aligned = Math.min(at - (at % 4), file.length - 4);
    toDataView(file).setUint32(aligned, word, true);
  });

/** Copies a page over another one, with either its original id or the id of its new position. */
const splicedPage = fc
  .tuple(pageNumber, pageNumber, fc.boolean())
  .map(([from, to, renamed]): Damage => (file) => {
    const last = Math.floor(file.length / PAGE) - 1;
    const target = Math.min(to, last);
    file.copyWithin(target * PAGE, Math.min(from, last) * PAGE, (Math.min(from, last) + 1) * PAGE);
    if (renamed) toDataView(file).setUint32(target * PAGE, target, true);
  });

const noise = fc
  .tuple(position, fc.uint8Array({ minLength: 1, maxLength: 64 }))
  .map(([at, bytes]): Damage => (file) => {
    const start = at % file.length;
    file.set(bytes.subarray(0, file.length - start), start);
  });

/** Writes meta pages with valid checksums but wrong contents. bbolt itself would not detect this. */
const falseMeta = fc
  .record({ root: pageNumber, highWater: fc.oneof(pageNumber, boundaryValue) })
  .map(({ root, highWater }): Damage => (file) => {
    file.fill(0, 0, 2 * PAGE);
    const pageSize = PAGE;
    for (const slot of [0, 1] as const) {
      writeMeta(file.subarray(slot * PAGE), { slot, pageSize, root, highWater, txid: BigInt(slot) });
    }
  });

const damages = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: flippedBit },
    { weight: 6, arbitrary: overwrittenWord },
    { weight: 3, arbitrary: splicedPage },
    { weight: 2, arbitrary: noise },
    { weight: 1, arbitrary: falseMeta },
  ),
  { minLength: 1, maxLength: 6 },
);

/**
 * Returns a source that throws after more reads than a file of this length can need, to detect endless loops.
 */
function withReadLimit(file: Uint8Array): ByteSource {
  const inner = memorySource(file);
  // Each page is read twice and belongs to only one tree. A bucket entry takes at least 17 bytes.
  let left = 4 * (file.length / PAGE) + file.length / 17 + 10;
  return {
    size: file.length,
    read(at, length) {
      if (left-- <= 0) throw new Error('The reader does not terminate.');
      return inner.read(at, length);
    },
  };
}

/** Reads all rows. Throws if they are out of order, or if there are more than fit in the file. */
function readToTheEnd(file: Uint8Array): void {
  let rows = 0;
  for (const bucket of BoltFile.open(withReadLimit(file)).buckets()) {
    let previous: Uint8Array | undefined;
    for (const { key } of bucket.rows()) {
      if (previous !== undefined && Buffer.compare(previous, key) >= 0)
        throw new Error('Keys do not ascend.');
      if (++rows > file.length / 17) throw new Error('There are more rows than bytes.');
      previous = new Uint8Array(key);
    }
  }
}

/** Walks all branches, and treats every page whose header has the leaf flag as a known leaf. */
function walkBranches(file: Uint8Array): void {
  const { highWater } = readNewestValidMeta(file);
  const view = toDataView(file);
  const known = (id: number): number | undefined => {
    const at = id * PAGE;
    return view.getUint16(at + 8, true) === 2 ? view.getUint32(at + 12, true) : undefined;
  };
  for (const bucket of BoltFile.open(withReadLimit(file)).buckets()) {
    let leaves = 0;
    for (const leaf of bucket.leaves(known)) {
      if (leaf.id >= highWater || ++leaves > file.length / PAGE)
        throw new Error('There are more leaves than pages.');
    }
  }
}

describe('a damaged file', () => {
  it('is read without errors before the damage is applied', () => {
    for (const file of originals) {
      expect(codeThrownBy(() => readToTheEnd(file))).toBeUndefined();
      expect(codeThrownBy(() => walkBranches(file))).toBeUndefined();
    }
  });

  it('gives a BoltError or ordered rows, and never loops forever', async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(fc.constantFrom(...originals), damages, (original, all) => {
        const file = new Uint8Array(original);
        for (const damage of all) damage(file);
        seen.add(codeThrownBy(() => readToTheEnd(file)) ?? 'rows');
        codeThrownBy(() => walkBranches(file));
      }),
      { numRuns: 200 },
    );
    // Checks that the damage exercises the deeper checks, and is not always caught at the meta page.
    for (const outcome of ['rows', 'bbolt.element', 'bbolt.key-order', 'bbolt.page-id']) {
      expect(seen).toContain(outcome);
    }
  });

  it('gives a BoltError or ordered rows wherever it is truncated', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...originals),
        fc.nat({ max: originals[0]!.length }),
        (original, length) => {
          const file = original.subarray(0, length);
          const code = codeThrownBy(() => readToTheEnd(file));
          if (length < 2 * PAGE) expect(code).toBe('bbolt.truncated');
        },
      ),
      { numRuns: 100 },
    );
  });

  it('is never accepted as a bbolt file if its bytes are random', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 70_000, size: 'max' }), (file) => {
        expect(['bbolt.not-bbolt', 'bbolt.truncated']).toContain(codeThrownBy(() => readToTheEnd(file)));
      }),
      { numRuns: 30 },
    );
  });

  it('gives a BoltError or ordered rows if everything after the meta pages is random', async () => {
    await fc.assert(
      fc.property(
        fc.iterator(fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 })),
        fc.nat({ max: 9 }),
        (words, zeros) => {
          const file = new Uint8Array(originals[0]!);
          const view = toDataView(file);
          for (let at = 2 * PAGE; at < 8 * PAGE; at += 4)
            view.setUint32(at, words.next().value! >>> zeros, true);
          // Page headers that lead on to what follows.
          for (let id = 2; id < 8; id++) {
            view.setUint32(id * PAGE, id, true);
            view.setUint32(id * PAGE + 4, 0, true);
            view.setUint32(id * PAGE + 8, 0x0001_0000 * (1 + (id % 3)) + 1 + (id % 2), true);
            view.setUint32(id * PAGE + 12, 0, true);
          }
          codeThrownBy(() => readToTheEnd(file));
          codeThrownBy(() => walkBranches(file));
        },
      ),
      { numRuns: 60 },
    );
  });
});
