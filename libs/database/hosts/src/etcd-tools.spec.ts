import { parseVersionOutput } from './etcd-tools.ts';

describe('the version of an etcd program', () => {
  it('is parsed from the output of etcd, etcdctl and etcdutl', () => {
    expect(parseVersionOutput('etcd Version: 3.5.16\nGit SHA: f20bbad\nGo Version: go1.22.7\n')).toBe(
      '3.5.16',
    );
    expect(parseVersionOutput('etcdctl version: 3.4.13\nAPI version: 3.4\n')).toBe('3.4.13');
    expect(parseVersionOutput('etcdutl version: 3.6.0-rc.5\nAPI version: 3.6\n')).toBe('3.6.0-rc.5');
    expect(parseVersionOutput('usage: something else 3.5.16')).toBeUndefined();
  });
});
