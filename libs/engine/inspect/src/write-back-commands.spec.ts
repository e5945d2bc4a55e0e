import { type KeyEntry, type KeyView } from './keys/key-view.ts';
import { buildWriteBackCommands } from './write-back-commands.ts';

const store = { address: '/srv', id: '00', kind: 'local', hasIdentity: true } as const;

/** Each key has the revisions of its last write and of its deletion. The result has each command's keys and revision. */
async function build(deleted: Record<string, [number, number]>): Promise<string[]> {
  const keys = Object.entries(deleted).map(([latin1Key, [modRevision, deletionRevision]]) => ({
    entry: { latin1Key, modRevision } as KeyEntry,
    deletionRevision,
  }));
  const view = {
    kubernetesPrefixes: [],
    entries: () => [[{ latin1Key: 'c/existing' }]],
    listDeletedKeys: () => Promise.resolve(keys),
  } as unknown as KeyView;
  const selected = keys
    .map(({ entry }) => entry)
    .filter(({ latin1Key }) => !latin1Key.endsWith('unselected'));
  const source = { snapshot: 'ID', cluster: 'prod', store, endpoints: [], areDeleted: true };
  return (await buildWriteBackCommands(view, selected, source)).map(
    (each) => / ID (.*) --store /.exec(each)![1]!,
  );
}

describe('the commands that write deleted keys back', () => {
  it('name a folder only if all its keys are selected', async () => {
    expect(await build({ 'a/1': [1, 5], 'a/2': [2, 6] })).toEqual(['a/ --revision 4']);
    expect(await build({ 'a/1': [1, 5], 'a/2': [2, 6], 'a/b/unselected': [3, 7] })).toEqual([
      'a/1 a/2 --revision 4',
    ]);
    expect(await build({ 'c/1': [1, 5], 'c/2': [2, 6] })).toEqual(['c/1 c/2 --revision 4']);
    expect(await build({ '/1': [1, 5], '/2': [2, 6] })).toEqual(['/1 /2 --revision 4']);
  });

  it('use a later revision for a key that was written after another one was deleted', async () => {
    expect(await build({ 'a/1': [1, 5], 'a/2': [6, 9] })).toEqual(['a/1 --revision 4', 'a/2 --revision 8']);
  });
});
