/* The loss of a store's newest data leaves no hole, so each command must learn of it in another way. */
import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { type CommandResult, runCommand } from './support/command.ts';

const RELEASED = path.resolve(import.meta.dirname, '../released/histories');
const root = temporaryFolder();
const containing = (text: string): string => expect.stringContaining(text) as string;

let folder: string;
let store: string;
let key: string;
let cluster: string;
beforeEach(() => {
  folder = mkdtempSync(path.join(root, 'test-'));
  [store, key] = [path.join(folder, 'store'), path.join(folder, 'identity.txt')];
});

const runIn = (place: string, ...words: string[]): Promise<CommandResult> =>
  runCommand([...words, '--store', place, '--key-file', key, '--cluster', cluster]);
const run = (...words: string[]): Promise<CommandResult> => runIn(store, ...words);

async function copyTo(name: string, ...words: string[]): Promise<CommandResult & { place: string }> {
  const place = path.join(folder, name);
  await runCommand(['init', place, '--copy-keys-from', store]);
  return { ...(await runCommand(['copy', '--from', store, '--to', place, ...words])), place };
}

async function expectRefusalOfLatest(place: string, olderValue: string): Promise<void> {
  const { code, stderr } = await runIn(place, 'get', 'latest', 'k');
  expect(code).toBe(1);
  const advisedWords = /^ +etcd-kloset (get .*)$/m.exec(stderr)![1]!.split(' ');
  expect(await runCommand(advisedWords)).toMatchObject({ code: 0, stdout: olderValue });
  expect(await runIn(place, 'status', '--json')).toMatchObject({
    code: 1,
    stdout: containing('change-log.unusable'),
  });
}

it('a segment in the middle of a change log is missed by a copy with a key, until it is restored', async () => {
  cpSync(RELEASED, folder, { recursive: true });
  chmodSync(key, 0o600);
  cluster = 'lost-segment';
  const { middleSegment } = JSON.parse(readFileSync(path.join(folder, 'expected.json'), 'utf8')) as {
    middleSegment: string;
  };
  const intact = await copyTo('intact', '--key-file', key);
  expect(intact.code).toBe(0);
  rmSync(path.join(store, middleSegment));
  const loss = { code: 5, stderr: containing('lost-segment: the source has lost revision') };
  expect(await copyTo('copy', '--key-file', key)).toMatchObject(loss);
  expect(await copyTo('copy', '--key-file', key, '--dry-run')).toMatchObject(loss);

  expect(await run('repair', '--from', intact.place, '--yes')).toMatchObject({ code: 0 });
  expect(await copyTo('copy', '--key-file', key)).toMatchObject({ code: 0 });
});

describe('the last segment of a change log', () => {
  let segment: string;
  beforeEach(() => {
    cpSync(RELEASED, folder, { recursive: true });
    chmodSync(key, 0o600);
    cluster = 'lost-segment';
    const { middleSegment } = JSON.parse(readFileSync(path.join(folder, 'expected.json'), 'utf8')) as {
      middleSegment: string;
    };
    const changeLog = path.dirname(path.join(store, middleSegment));
    segment = path.join(changeLog, readdirSync(changeLog).sort().at(-1)!);
  });

  it('is missed by every command and every copy once it is deleted, until it is restored', async () => {
    expect(await run('check')).toMatchObject({ code: 0 });
    const intact = await copyTo('intact');
    expect(intact.code).toBe(0);
    rmSync(segment);

    await expectRefusalOfLatest(store, 'two');
    const withKey = await copyTo('with-key', '--key-file', key);
    expect(withKey).toMatchObject({ code: 5, stderr: containing('lost-segment: the source has lost') });
    await expectRefusalOfLatest(withKey.place, 'two');

    expect(await run('check')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(
        new RegExp(`was the newest at an earlier check[^]*repair --store \\S+ --key-file ${key}`),
      ) as string,
    });
    const withoutKey = await copyTo('without-key');
    expect(withoutKey.code).toBe(5);
    await expectRefusalOfLatest(withoutKey.place, 'two');

    for (let round = 0; round < 2; round++) {
      expect(await run('repair', '--yes')).toMatchObject({ code: 5 });
      expect(await run('check')).toMatchObject({ code: 0, stdout: containing('permanently lost') });
    }
    await expectRefusalOfLatest(store, 'two');
    expect(await copyTo('repaired')).toMatchObject({ code: 5, stderr: containing('the source has lost') });

    expect(await run('repair', '--from', intact.place, '--yes')).toMatchObject({ code: 0 });
    expect(await copyTo('without-key')).toMatchObject({ code: 0 });
    expect(await runIn(withoutKey.place, 'get', 'latest', 'k')).toMatchObject({ code: 0, stdout: 'three' });
  });

  it('is missed by a copy and after a repair if it is corrupt, although no check has seen it intact', async () => {
    writeFileSync(segment, readFileSync(segment).fill(0, 100));
    const { code, place } = await copyTo('copy');
    expect(code).toBe(1);
    await expectRefusalOfLatest(place, 'two');

    const [other, otherKey] = [path.join(folder, 'other'), path.join(folder, 'other.key')];
    await runCommand(['init', other, '--generate-identity', otherKey]);
    const keys = ['--key-file', key, '--to-key-file', otherKey, '--cluster', cluster];
    expect(await runCommand(['copy', '--from', store, '--to', other, ...keys])).toMatchObject({ code: 1 });

    expect(await run('repair', '--read-all', '--yes')).toMatchObject({ code: 5 });
    await expectRefusalOfLatest(store, 'two');
    key = otherKey;
    await expectRefusalOfLatest(other, 'two');
  });
});

await describeWith(requireEtcd(), 'the newest snapshot', () => {
  let etcd: EtcdCluster;
  let record: string;
  async function backUp(value: string): Promise<string> {
    await etcd.etcdctl(['put', 'k', value]);
    const { stdout } = await run('backup', '--endpoints', etcd.endpoints.join(), '--json');
    return (JSON.parse(stdout) as { snapshot: string }).snapshot;
  }
  beforeEach(async () => {
    etcd = await EtcdCluster.start();
    cluster = 'prod';
    await runCommand(['init', store, '--generate-identity', key]);
    await backUp('one');
    const id = await backUp('two');
    record = path.join(store, 'clusters', readdirSync(path.join(store, 'clusters'))[0]!, 'snapshots', id);
  });
  afterEach(() => etcd.stop());

  it('is missed once a check has seen its record, until it is restored or a newer one exists', async () => {
    expect(await run('check')).toMatchObject({ code: 0 });
    const intact = await copyTo('intact');
    rmSync(record);
    await expectRefusalOfLatest(store, 'one');
    for (let round = 0; round < 2; round++)
      expect(await run('check', '--quick')).toMatchObject({
        code: 1,
        stdout: containing(path.basename(record)),
      });
    const { code, place } = await copyTo('copy');
    expect(code).toBe(5);
    await expectRefusalOfLatest(place, 'one');

    expect(await run('repair', '--from', intact.place, '--yes')).toMatchObject({ code: 0 });
    expect(await run('get', 'latest', 'k')).toMatchObject({ code: 0, stdout: 'two' });
    rmSync(record);
    await backUp('three');
    expect(await run('check')).toMatchObject({ code: 0 });
    expect(await copyTo('copy')).toMatchObject({ code: 0 });
    expect(await runIn(place, 'status')).toMatchObject({ code: 0 });
  });

  it('is missed by a copy that could not transfer it', async () => {
    writeFileSync(`${record}.new`, 'corrupt');
    renameSync(`${record}.new`, record);
    const { code, place } = await copyTo('copy');
    expect(code).toBe(1);
    await expectRefusalOfLatest(place, 'one');
  });

  it('is not the newest verified one after a data loss', async () => {
    await etcd.stop();
    etcd = await EtcdCluster.start();
    await run('backup', '--endpoints', etcd.endpoints.join());
    expect(JSON.parse((await run('status', '--json')).stdout)).toMatchObject({
      ok: false,
      clusters: [
        { newest: { insteadOf: path.basename(record) }, newestProven: { snapshot: path.basename(record) } },
      ],
    });
  });
});
