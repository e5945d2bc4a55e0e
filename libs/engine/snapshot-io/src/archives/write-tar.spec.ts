import { writeTar } from './write-tar.ts';

const file = { name: 'file', bytes: Buffer.alloc(100_000, 'x'), mode: 0o600, mtime: new Date(0) };

describe('writeTar', () => {
  it.each([1, 5])('stops adding files and rejects when write number %d fails', async (failing) => {
    let [writes, added] = [0, 0];
    const write = () => (++writes < failing ? Promise.resolve() : Promise.reject(new Error('disconnected')));
    const writing = writeTar(write, async (add) => {
      for (; added < 100; added++) await add(file);
    });
    await expect(writing).rejects.toThrow('disconnected');
    expect(added).toBeLessThan(10);
  });

  it('writes no end marker when adding the files fails', async () => {
    const parts: Uint8Array[] = [];
    const writing = writeTar(
      (part) => parts.push(part),
      async (add) => {
        await add(file);
        throw new Error('unreadable');
      },
    );
    await expect(writing).rejects.toThrow('unreadable');
    expect(Buffer.concat(parts).includes(Buffer.alloc(1024))).toBe(false);
  });
});
