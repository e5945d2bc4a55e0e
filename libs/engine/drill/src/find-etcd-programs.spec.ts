import { chmodSync } from 'node:fs';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { findDrillTools, requireCompatibleEtcd } from './find-etcd-programs.ts';

describe('the programs of a drill', () => {
  let scratch: ScratchFolder;
  beforeAll(() => {
    scratch = new ScratchFolder();
  });
  afterAll(() => scratch.remove());

  const program = (name: string, output: string): string => {
    const file = scratch.writeNamedFile(name, Buffer.from(`#!/bin/sh\necho '${output}'\n`));
    chmodSync(file, 0o755);
    return file;
  };
  const find = (etcd: string | undefined, etcdutl: string) =>
    findDrillTools({
      etcd: etcd && program('etcd', etcd),
      etcdutl: program('etcdutl', `etcdutl version: ${etcdutl}`),
    });

  it('must be from one release that is not older than the snapshot', async () => {
    const tools = await find('etcd Version: 3.5.21', '3.5.16');
    expect(tools).toMatchObject({ etcd: { version: '3.5.21' }, restore: { version: '3.5.16' } });
    const of = (version: string) => ({ etcd: { version } as SnapshotSummary['etcd'] });
    expect(() => requireCompatibleEtcd(of('3.4.37'), tools)).not.toThrow();
    expect(() => requireCompatibleEtcd(of('3.6.0'), tools)).toThrow(
      /from etcd 3.6, but etcd 3.5.21 .* is older/,
    );
  });

  it.each([
    ['from another release', 'etcd Version: 3.6.1', 'drill.unfit-etcd', /are from different releases/],
    ['another program', 'postgres 18', 'drill.no-etcd', /does not identify itself as etcd/],
  ])('are rejected if etcd is %s', async (_, output, code, message) => {
    const refused = { code, message: expect.stringMatching(message) as string };
    await expect(find(output, '3.5.16')).rejects.toMatchObject(refused);
  });

  it('are rejected if etcd does not exist', async () => {
    const missing = findDrillTools({ etcd: `${scratch.folder}/no-etcd` });
    await expect(missing).rejects.toMatchObject({ code: 'drill.no-etcd' });
  });
});
