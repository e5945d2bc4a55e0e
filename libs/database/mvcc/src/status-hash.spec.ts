import * as fc from 'fast-check';
import { crc32c } from './crc32c.ts';
import { loggedRows } from './spec-support/logged-rows.ts';
import { ReferenceStore } from './spec-support/reference-store.ts';
import { plainCrc32c } from './spec-support/plain-crc32c.ts';
import { StatusHash } from './status-hash.ts';

const bytes = fc.uint8Array({ maxLength: 12 });
const bucket = fc.record({ name: bytes, rows: fc.array(fc.tuple(bytes, bytes), { maxLength: 5 }) });

describe('the status hash', () => {
  it('is the CRC-32C of the concatenated bucket names, keys and values', async () => {
    await fc.assert(
      fc.property(fc.array(bucket, { maxLength: 4 }), (buckets) => {
        const hash = new StatusHash();
        for (const { name, rows } of buckets) {
          hash.addBucket(name);
          for (const [key, value] of rows) hash.addRow(key, value);
        }
        const all = buckets.flatMap(({ name, rows }) => [name, ...rows.flat()]);
        expect(hash.value()).toBe(plainCrc32c(Buffer.concat(all)));
      }),
    );
  });

  it('is the same whether it is computed from row CRCs or from row bytes', () => {
    const store = new ReferenceStore();
    for (let i = 0; i < 50; i++)
      store.txn([i % 5 === 4 ? { delete: 'k3' } : { put: `k${i % 7}`, value: 'x'.repeat(i) }]);
    const name = Buffer.from('key');
    const byBytes = new StatusHash().addBucket(name);
    const byCrc = new StatusHash().addBucket(name);
    for (const { key, value } of store.rows) {
      byBytes.addRow(key, value);
      byCrc.addRowByCrc(crc32c(Buffer.concat([key, value])), key.length + value.length);
    }
    const last = Buffer.from('lease');
    const expected = byBytes.addBucket(last).value();
    expect(byCrc.addBucket(last).value()).toBe(expected);
    expect(new StatusHash().addBucket(name).addRows(loggedRows(store.rows)).addBucket(last).value()).toBe(
      expected,
    );
    expect(expected).toBe(
      plainCrc32c(Buffer.concat([name, ...store.rows.flatMap(({ key, value }) => [key, value]), last])),
    );
  });
});
