import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import { importFile } from '../import/import-file.ts';

describe('restoring to a file', () => {
  let scratch: ScratchFolder;
  let test: TestStore;
  let snapshot: OpenedSnapshot;
  let folder: string;
  let output: string;

  beforeEach(async () => {
    scratch = new ScratchFolder();
    test = await makeTestStore();
    const file = scratch.writeNamedFile(
      'source.db',
      buildEtcdFile([{ main: 2, key: 'key', value: 'value' }]),
    );
    const { store, ring } = test.cluster;
    const { id } = await importFile({ store, ring, cluster: 'prod', file, skipHashCheck: true });
    snapshot = await openSnapshot(store, ring, id);
    folder = path.join(scratch.folder, 'output');
    output = path.join(folder, 'restored.db');
    mkdirSync(folder);
  });
  afterEach(async () => {
    await test.remove();
    scratch.remove();
  });

  it('does not overwrite a file that another program creates during the restore', async () => {
    const progress = (): void => writeFileSync(output, 'of another program');
    await expect(restoreToFile(snapshot, output, { progress })).rejects.toMatchObject({
      code: 'restore.output-exists',
    });
    expect(readFileSync(output, 'utf8')).toBe('of another program');
    expect(readdirSync(folder)).toEqual(['restored.db']);
  });

  it('leaves no file behind if it is cancelled while it writes', async () => {
    const controller = new AbortController();
    const reason = new Error('cancelled');
    const options = { signal: controller.signal, progress: () => controller.abort(reason) };
    await expect(restoreToFile(snapshot, output, options)).rejects.toBe(reason);
    expect(readdirSync(folder)).toEqual([]);
  });
});
