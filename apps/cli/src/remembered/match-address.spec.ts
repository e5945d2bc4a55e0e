import { type RememberedCluster } from './cluster-files.ts';
import { isAddressOf, withRememberedAccess } from './match-address.ts';

const remember = (store: string, storeOfHosts = store): RememberedCluster =>
  ({ store, installation: { store: storeOfHosts } }) as RememberedCluster;

describe('a given address', () => {
  it.each([
    ['/srv/my backups/', 'file:///srv/my%20backups', true],
    ['/srv/other', 'file:///srv/backups', false],
    ['s3://b/prod/?region=a&lock=compliance:30d', 's3://b/prod?profile=admin', true],
    [
      's3://b/prod?endpoint=https%3A%2F%2Fs3.example.net/',
      's3://b/prod?endpoint=https://s3.example.net',
      true,
    ],
    ['s3://b/prod', 's3://b/prod?endpoint=https://s3.example.net', false],
    ['s3://b/prod2', 's3://b/prod', false],
    ['azure://c/prod?account=one', 'azure://c/prod?account=two', false],
    ['sftp://u@nas/prod', 'sftp://u@nas/prod?identity=/home/u/id&known-hosts=/home/u/hosts', true],
  ])('%s matches %s: %s', (address, store, isMatch) => {
    expect(isAddressOf(remember(store), address)).toBe(isMatch);
  });

  it('matches the form that the hosts print, and gets the remembered alias and files', () => {
    const [printed, saved] = ['sftp://u@nas.example.net/prod', 'sftp://nas/prod?identity=/home/u/id'];
    expect(isAddressOf(remember(saved, printed), printed)).toBe(true);
    expect(withRememberedAccess(printed, saved)).toBe(saved);
  });

  it.each([
    ['s3://b/prod?lock=compliance:9d', 's3://b/prod?lock=compliance:9d&profile=admin'],
    ['s3://b/prod?profile=reader', 's3://b/prod?profile=reader'],
  ])('%s keeps its own parameters', (address, completed) => {
    expect(withRememberedAccess(address, 's3://b/prod?lock=compliance:30d&profile=admin')).toBe(completed);
  });
});
