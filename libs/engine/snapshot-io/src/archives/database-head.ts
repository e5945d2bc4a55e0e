import { BoltError, META_AREA_BYTES, readNewestValidMeta } from '@etcd-kloset/bbolt';

/** What the first bytes of a file reveal about the database in it. */
type DatabaseHead =
  | {
      readonly is: 'database';
      /** The size of all pages. The file may be longer, but not shorter. */
      readonly bytes: number;
    }
  | { readonly is: 'damaged' | 'cut-off' | 'something-else'; readonly reason: string };

/** How many bytes `inspectDatabaseHead` needs, unless the file is shorter. */
export const HEAD_BYTES = META_AREA_BYTES;

export function inspectDatabaseHead(head: Uint8Array): DatabaseHead {
  try {
    const { highWater: highWaterPageCount, pageSize } = readNewestValidMeta(head);
    return { is: 'database', bytes: highWaterPageCount * pageSize };
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
    if (!hasBboltMagic(head))
      return { is: 'something-else', reason: 'it does not start with a bbolt header' };
    return { is: error.code === 'bbolt.truncated' ? 'cut-off' : 'damaged', reason: error.message };
  }
}

const MAGIC = Buffer.from([0xed, 0xda, 0x0c, 0xed]);
const MAGIC_AT = 16;

/** Checks for bbolt's magic number, which distinguishes a corrupt database from an unrelated file. */
function hasBboltMagic(head: Uint8Array): boolean {
  return MAGIC.equals(head.subarray(MAGIC_AT, MAGIC_AT + MAGIC.length));
}
