import path from 'node:path';
import { toSavedAddress } from './address-parameters.ts';
import { getHomeFolder } from './home-folder.ts';
import { parseSftpAddress } from './sftp/sftp-address.ts';

it('expands ~ in the files that an address names', () => {
  expect(parseSftpAddress('sftp://nas/~/etcd?identity=~/id&known-hosts=~/hosts', 'ann')).toMatchObject({
    path: '~/etcd',
    identityFiles: [path.join(getHomeFolder()!, 'id')],
    knownHosts: path.join(getHomeFolder()!, 'hosts'),
  });
});

it.each([
  [
    'sftp://nas/etcd?identity=a&identity=~/b',
    'sftp://backup@nas.example.com/etcd',
    `sftp://nas/etcd?identity=${path.resolve('a')}&identity=${path.join(getHomeFolder()!, 'b')}`,
  ],
  [
    'azblob://backups/prod?connection-string-file=azure',
    'azblob://backups/prod?account=mine',
    `azblob://backups/prod?account=mine&connection-string-file=${path.resolve('azure')}`,
  ],
  ['backups', 'file:///srv/backups', 'file:///srv/backups'],
])('saves %s with its files and what the environment has supplied', (address, canonicalUrl, saved) => {
  expect(toSavedAddress(address, canonicalUrl)).toBe(saved);
});
