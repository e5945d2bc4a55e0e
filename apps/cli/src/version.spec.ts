import { readFileSync } from 'node:fs';
import path from 'node:path';
import { version as versionInRecords } from '@etcd-kloset/snapshot-io';
import { version } from './version.ts';

it('the packages, the program and its snapshot records have the same version', () => {
  const versions = ['../package.json', '../../../package.json'].map((name) => {
    const file = path.join(import.meta.dirname, name);
    return (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
  });
  expect(versions).toEqual([version, version]);
  expect(versionInRecords).toBe(version);
});
