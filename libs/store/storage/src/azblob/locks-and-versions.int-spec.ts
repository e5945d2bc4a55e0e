import { type Storage } from '../storage.ts';
import { withRetry } from '../storage-wrappers.ts';
import { openWithEnvironment } from './testing/open-with-environment.ts';
import { startVersionedServer, type VersionedServer } from './testing/versioned-server.ts';
import { viewAsOf } from '../view-as-of.ts';

const DAY = 86_400_000;
const inDays = (days: number): Date => new Date(Math.floor(Date.now() / 1000) * 1000 + days * DAY);

let server: VersionedServer;
let storage: Storage;
const opened: Storage[] = [];

async function open(more = ''): Promise<Storage> {
  const each = await openWithEnvironment(server.url + more);
  opened.push(each);
  return each;
}

beforeEach(async () => {
  server = await startVersionedServer();
  storage = await open();
});

afterEach(async () => {
  for (const each of opened.splice(0)) await each.close();
  await server.stop();
});

describe('an immutability policy', () => {
  it('is verified as enforced, and the test leaves no blob behind', async () => {
    expect(await storage.lock!.verifyEnforcement()).toEqual({
      enabled: { answer: 'yes' },
      versioned: { answer: 'yes' },
      byDefault: undefined,
      enforced: true,
      reason: undefined,
    });
    expect(await storage.versions!.removed!('')).toEqual([]);
  });

  it('that the server does not enforce is detected', async () => {
    server.enforces = false;
    expect(await storage.lock!.verifyEnforcement()).toMatchObject({
      enforced: false,
      reason: 'an object was removed although it was locked',
    });
  });

  it('is reported as missing or as container-level', async () => {
    server.immutability = 'none';
    expect(await storage.lock!.verifyEnforcement()).toMatchObject({
      enabled: { answer: 'no' },
      enforced: false,
    });
    await storage.put('a', Buffer.from('bytes'));
    await expect(storage.lock!.extend('a', inDays(1))).rejects.toMatchObject({
      message: expect.stringContaining('it has no version-level immutability') as string,
    });
    server.immutability = 'container-level';
    expect(await storage.lock!.verifyEnforcement()).toMatchObject({
      enabled: { answer: 'yes' },
      enforced: undefined,
    });
    expect(server.listVersions('a')).toHaveLength(1);
  });

  it('is tested even if the token may not read the container properties', async () => {
    server.isOpen = false;
    expect(await storage.lock!.verifyEnforcement()).toMatchObject({
      enabled: { answer: 'yes' },
      enforced: true,
    });
    server.immutability = 'none';
    expect(await storage.lock!.verifyEnforcement()).toMatchObject({
      enabled: { answer: 'no' },
      enforced: false,
      reason: 'the container has no version-level immutability',
    });
  });

  it.each(['governance', 'compliance'] as const)(
    'in %s mode, set in the address, prevents deleting or hiding a blob',
    async (mode) => {
      const locked = await open(`&lock=${mode}:3d`);
      expect(locked.lock!.requestedTerms).toEqual({ mode, days: 3 });
      await locked.put('a', Buffer.from('bytes'));
      const lock = await locked.lock!.getLock('a');
      expect(lock!.mode).toBe(mode);
      expect(Math.abs(lock!.until!.getTime() - Date.now() - 5 * DAY)).toBeLessThan(60_000);
      await expect(locked.delete('a')).rejects.toMatchObject({
        code: 'storage.locked',
        message: expect.stringContaining(`in ${mode} mode until ${lock!.until!.toISOString()}`) as string,
      });
      expect((await locked.get('a')).toString()).toBe('bytes');
    },
  );

  it('that the upload leaves unlocked is locked by a second request or by extend', async () => {
    server.locksAtPut = false;
    const locked = await open('&lock=compliance:3d');
    for (const name of ['a', 'b']) {
      await locked.put(name, Buffer.from('bytes'));
      expect(await locked.lock!.getLock(name)).toMatchObject({ mode: 'compliance' });
    }
    const [version] = server.listVersions('a');
    const { until } = version!;
    version!.mode = 'Unlocked';
    await locked.lock!.extend('a', inDays(1));
    expect(version).toMatchObject({ mode: 'Locked', until });
  });

  it.each([
    ['', 'compliance'],
    ['&lock=governance:3d', 'governance'],
  ])('gets the default mode of extend unless the address names one ("%s")', async (parameter, mode) => {
    const storage = await open(parameter);
    await storage.put('a', Buffer.from('bytes'));
    await storage.lock!.extend('a', inDays(9), { defaultMode: 'compliance' });
    expect(await storage.lock!.getLock('a')).toMatchObject({ mode });
  });

  it('that cannot be locked fails the put, and is locked when the put is retried', async () => {
    server.locksAtPut = false;
    server.refusal = { status: 403, code: 'AuthorizationPermissionMismatch' };
    const locked = await open('&lock=compliance:3d');
    await expect(locked.put('a', Buffer.from('bytes'))).rejects.toMatchObject({ code: 'storage.denied' });
    server.refusal = { status: 503, code: 'ServerBusy' };
    const patient = withRetry(locked, { random: () => 0, onRetry: () => (server.refusal = undefined) });
    expect(await patient.put('b', Buffer.from('bytes'))).toBe('created');
    expect(await locked.lock!.getLock('b')).toMatchObject({ mode: 'compliance' });
  });

  it('is still locked by a second request after the response to such a request was lost', async () => {
    server.locksAtPut = false;
    server.refusal = { status: 503, code: 'ServerBusy' };
    const onRetry = (): void => {
      server.refusal = undefined;
      server.listVersions('a')[0]!.mode = 'Locked';
    };
    const locked = withRetry(await open('&lock=compliance:3d'), { random: () => 0, onRetry });
    for (const name of ['a', 'b']) await locked.put(name, Buffer.from('bytes'));
    expect(await locked.lock!.getLock('b')).toMatchObject({ mode: 'compliance' });
  });

  it('is extended on every version, never shortened, and keeps its mode', async () => {
    const locked = await open('&lock=compliance:1d');
    await locked.put('a', Buffer.from('good'));
    server.overwrite('a', 'bad');
    const later = inDays(9);
    await storage.lock!.extend('a', later);
    await storage.lock!.extend('a', inDays(2));
    expect(server.listVersions('a').map(({ mode, until }) => [mode, until])).toEqual([
      ['Locked', later],
      ['Unlocked', later],
    ]);
    await expect(storage.lock!.extend('b', inDays(1))).rejects.toMatchObject({ code: 'storage.not-found' });
  });

  it('in the form of a legal hold has no expiry', async () => {
    await storage.put('a', Buffer.from('bytes'));
    server.listVersions('a')[0]!.isHeld = true;
    expect(await storage.lock!.getLock('a')).toEqual({ mode: 'legal-hold', until: undefined });
    await expect(storage.delete('a')).rejects.toMatchObject({ code: 'storage.locked' });
    // The new version is not on hold, but the old one still is.
    server.overwrite('a', 'other bytes');
    await expect(storage.delete('a')).rejects.toMatchObject({
      code: 'storage.locked',
      message: expect.stringContaining('by a legal hold') as string,
    });
  });
});

describe('older versions', () => {
  it('are listed and read after a blob was overwritten, and after it was deleted', async () => {
    await storage.put('a', Buffer.from('the first'));
    await storage.put('a.b', Buffer.from('of another name'));
    server.overwrite('a', 'the second one');
    expect((await storage.versions!.list('a')).map(({ isCurrent, size }) => [isCurrent, size])).toEqual([
      [true, 14],
      [false, 9],
    ]);
    server.deleteKeepingVersions('a');
    expect(await storage.stat('a')).toBeUndefined();
    const hidden = await storage.versions!.list('a');
    const texts = await Promise.all(
      hidden.map(async ({ version }) => (await storage.versions!.get('a', version)).toString()),
    );
    expect(texts).toEqual(['the second one', 'the first']);
    expect(await storage.versions!.removed!('')).toMatchObject([{ name: 'a', size: 14 }]);
    expect(await storage.put('a', Buffer.from('the first'))).toBe('created');
    expect(await storage.versions!.removed!('')).toEqual([]);
  });

  it('are listed newest first, and read through a view, after an overwrite was undone', async () => {
    await storage.put('a', Buffer.from('the first'));
    server.overwrite('a', 'junk');
    await storage.versions!.putOver!('a', Buffer.from('the first'));
    expect(await storage.versions!.history!('')).toMatchObject([
      { versions: [{ isCurrent: true }, { size: 4 }, { isCurrent: false }] },
    ]);
    server.deleteKeepingVersions('a');
    expect(String(await (await viewAsOf(storage, inDays(1))).get('a'))).toBe('the first');
    expect(await (await viewAsOf(storage, new Date(0))).stat('a')).toBeUndefined();
  });

  it('are all removed by delete', async () => {
    await storage.put('a', Buffer.from('the first'));
    server.overwrite('a', 'the second');
    await storage.delete('a');
    expect(server.listVersions('a')).toEqual([]);
    await storage.put('b', Buffer.from('bytes'));
    server.deleteKeepingVersions('b');
    await storage.delete('b');
    expect(server.listVersions('b')).toEqual([]);
  });
});

describe('a chunk in the archive tier', () => {
  const CHUNK = 'clusters/a/chunks/0';
  const WISH = { tier: 'standard', days: 3 } as const;

  it('is reported as being retrieved and then stays in the hot tier', async () => {
    const cold = await open('&chunk-class=archive');
    await cold.put(CHUNK, Buffer.from('rows'));
    expect(await cold.cold!.getRetrievalState(CHUNK)).toEqual({ state: 'frozen', storageClass: 'Archive' });
    expect(await cold.cold!.thaw(CHUNK, WISH)).toBe('asked');
    expect(await cold.cold!.getRetrievalState(CHUNK)).toEqual({ state: 'thawing', storageClass: 'Archive' });
    expect(await cold.cold!.thaw(CHUNK, WISH)).toBe('under-way');
    await expect(cold.get(CHUNK)).rejects.toMatchObject({ code: 'storage.frozen', retryable: false });
    server.completeRehydrations();
    expect(await cold.cold!.getRetrievalState(CHUNK)).toEqual({ state: 'hot', storageClass: undefined });
    expect((await cold.get(CHUNK)).toString()).toBe('rows');
  });

  it('is not retrieved if it is a previous version, and the error explains how to copy it', async () => {
    const cold = await open('&chunk-class=Archive');
    await cold.put(CHUNK, Buffer.from('rows'));
    server.overwrite(CHUNK, 'else');
    const [current, older] = await cold.versions!.list(CHUNK);
    await expect(cold.cold!.thaw(CHUNK, WISH, older)).rejects.toMatchObject({
      code: 'storage.frozen',
      advice: expect.stringContaining('Copy that version') as string,
    });
    expect(await cold.cold!.thaw(CHUNK, WISH, current)).toBe('readable');
  });
});
