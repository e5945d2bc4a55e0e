import { chmodSync, cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { runCommand } from './support/command.ts';

const RELEASED = path.resolve(import.meta.dirname, '../released/histories');
const folder = temporaryFolder();

it('a deleted end of the change log fails check and repair, and latest does not hide the loss', async () => {
  cpSync(RELEASED, folder, { recursive: true });
  const [store, key] = [path.join(folder, 'store'), path.join(folder, 'identity.txt')];
  chmodSync(key, 0o600);
  const run = (...words: string[]) =>
    runCommand([...words, '--store', store, '--key-file', key, '--cluster', 'lost-segment']);
  async function expectRefusalOfLatest(): Promise<void> {
    const { code, stderr } = await run('get', 'latest', 'k');
    expect(code).toBe(1);
    const advisedWords = /^ +etcd-kloset (get .*)$/m.exec(stderr)![1]!.split(' ');
    expect(await runCommand(advisedWords)).toMatchObject({ code: 0, stdout: 'two' });
  }
  const { middleSegment } = JSON.parse(readFileSync(path.join(folder, 'expected.json'), 'utf8')) as {
    middleSegment: string;
  };
  const changeLog = path.dirname(path.join(store, middleSegment));
  expect(await run('check')).toMatchObject({ code: 0 });
  rmSync(path.join(changeLog, readdirSync(changeLog).sort().at(-1)!));

  await expectRefusalOfLatest();
  expect(await run('check')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('was the newest at an earlier check') as string,
  });
  expect(await run('repair', '--yes')).toMatchObject({ code: 5 });
  expect(await run('check')).toMatchObject({ code: 0 });
  await expectRefusalOfLatest();
});
