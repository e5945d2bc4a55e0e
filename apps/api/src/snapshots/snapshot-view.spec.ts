import { decryptMasterKeysAsOwner, openStore, readOwnerSecrets, rotateKeys } from '@etcd-kloset/kloset';
import { buildConfigurationFromObject, createStorePool } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { type MadeUpSnapshot, putRecords } from '../spec-support/put-records.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { readSnapshotView } from './snapshot-view.ts';

let store: TestStore;
beforeEach(async () => (store = await makeTestStore()));
afterEach(() => store.remove());

async function sampleView(overrides: Omit<MadeUpSnapshot, 'time'>) {
  const [id] = await putRecords(store, 'a', [{ time: new Date(0), ...overrides }]);
  const { url, writerKeyFile } = store;
  const stores = createStorePool({
    stores: buildConfigurationFromObject({ stores: { main: { url, writerKeyFile } } }).stores,
  });
  const opened = await stores.open('main', 'read');
  const view = await readSnapshotView(opened, opened.ring.getClusterId('a'), id!);
  await stores.close();
  return view;
}

describe('the list view of a snapshot', () => {
  it('has the fields of its record', async () => {
    const overrides = {
      labels: { by: 'x' },
      warnings: Array<string>(100).fill('a member is behind the others'),
    };
    expect(await sampleView(overrides)).toMatchObject(overrides);
  });

  it('names each alarm of etcd once', async () => {
    const alarms = ['1', '2'].map((memberId) => ({ memberId, alarm: 'NOSPACE' }));
    expect((await sampleView({ etcd: { members: [], alarms } }))?.alarms).toEqual(['NOSPACE']);
    expect(await sampleView({})).not.toHaveProperty('alarms');
  });

  it('marks a snapshot that was made with a rotated key as unverified', async () => {
    const storage = await openStorage(store.url);
    const files = { identityFiles: [store.identityFile], passphraseFiles: [] };
    const secrets = await readOwnerSecrets(files, () => undefined);
    const atHand = await openStore(storage);
    await rotateKeys(atHand, await decryptMasterKeysAsOwner(atHand, secrets));
    await storage.close();
    const hour = (hours: number) => ({ time: new Date(Date.now() + hours * 3_600_000) });
    const ids = await putRecords(store, 'a', [hour(-1), hour(2)]);

    const { url, identityFile } = store;
    const { stores } = buildConfigurationFromObject({ stores: { main: { url, identityFile } } });
    const pool = createStorePool({ stores });
    const opened = await pool.open('main', 'read');
    const folder = opened.ring.getClusterId('a');
    const views = await Promise.all(ids.map((id) => readSnapshotView(opened, folder, id)));
    await pool.close();
    expect(views.map((view) => view?.proof)).toEqual(['proven', 'unproven']);
    expect(views.map((view) => view?.endedKeys)).toEqual([undefined, true]);
  });

  it.each([
    { warnings: ['x'.repeat(5_000_000)] },
    { warnings: Array<string>(100_000).fill('') },
    { labels: { x: 'y'.repeat(5_000_000) } },
  ])('stays small however large the record is', async (overrides) => {
    const view = await sampleView(overrides);
    expect(view).toMatchObject({ cluster: 'a', proof: 'proven', warnings: [expect.any(String)] });
    expect(JSON.stringify(view).length).toBeLessThan(2000);
  });
});
