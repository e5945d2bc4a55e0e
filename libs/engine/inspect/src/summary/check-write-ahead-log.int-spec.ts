import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { isWriteAheadLogIntact } from './check-write-ahead-log.ts';

await describeWith(requireEtcd(), "the check of etcd's write-ahead log", () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
  });
  afterAll(() => etcd.stop());

  it('accepts several files and an incomplete last write, but no changed byte', async () => {
    const client = await etcd.createClient();
    for (let n = 0; n < 65; n++) await client.put('large', 'x'.repeat(1_000_000));
    await client.put('last', `last value${'y'.repeat(4000)}`);
    await etcd.members[0]!.stop();
    const folder = path.join(etcd.members[0]!.dataDir, 'member/wal');
    const secondFile = path.join(
      folder,
      readdirSync(folder)
        .filter((name) => name.endsWith('.wal'))
        .sort()[1]!,
    );
    const original = readFileSync(secondFile);
    const offset = original.indexOf('last value');
    const check = async (bytes: Buffer): Promise<string> => {
      writeFileSync(secondFile, bytes.subarray(0, offset + 10_000));
      return (await isWriteAheadLogIntact(folder)).answer;
    };

    expect(await check(original)).toBe('yes');
    expect(await check(original.subarray(0, offset))).toBe('yes');
    expect(await check(Buffer.from(original).fill(0, offset))).toBe('yes');
    expect(await check(Buffer.from(original).fill('!', offset, offset + 1))).toBe('no');
    expect(await isWriteAheadLogIntact(secondFile)).toMatchObject({ answer: 'unknown' });
  });
});
