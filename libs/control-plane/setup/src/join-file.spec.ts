import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { readJoinFile } from './join-file.ts';

/** Users keep their join file while their machine images get newer releases, so this content must always open. */
const FORMAT_1 = {
  format: 'etcd-kloset-join/1',
  etcdClusterId: 'cdf818194e3a8c32',
  files: {
    aws: '[default]\naws_access_key_id = hosts\naws_secret_access_key = secret\n',
    'backup.env': 'ETCD_KLOSET_STORE=s3://backups/prod\nETCD_KLOSET_CLUSTER=prod\n',
    'setup.json': JSON.stringify({
      role: 'member',
      name: 'cp1',
      program: '/opt/etcd-kloset/etcd-kloset',
      retention: [],
      usesStoredPolicy: true,
      prunes: true,
      extendsLocks: true,
      channels: [],
    }),
    'writer.key': 'the writer key\n',
  },
};

describe('a join file of format 1', () => {
  const text = `${JSON.stringify(FORMAT_1, undefined, 2)}\n`;
  const folder = temporaryFolder();

  it.each([
    ['as it was written', text],
    ['with a byte order mark and CRLF', `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['on one line', JSON.stringify(FORMAT_1)],
  ])('opens %s', async (_variant, content) => {
    const file = path.join(folder, 'join.json');
    writeFileSync(file, content, { mode: 0o600 });
    expect(await readJoinFile(file, jest.fn())).toEqual(FORMAT_1);
  });
});
