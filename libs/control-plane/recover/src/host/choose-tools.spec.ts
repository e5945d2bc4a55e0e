import { type EtcdTool } from '@etcd-kloset/hosts';
import { selectBestTool } from './choose-tools.ts';

const tool = (name: string): EtcdTool => {
  const [program, version] = name.split(' ') as [EtcdTool['program'], string];
  return { program, version, path: `/${name}`, from: 'host' };
};
const contained = (name: string): EtcdTool => ({ ...tool(name), path: `/proc/7/${name}`, from: 'container' });

describe('the best restore tool for a snapshot', () => {
  it.each([
    ['3.5.16', ['etcdutl 3.4.1', 'etcdutl 3.5.2', 'etcdutl 3.5.21', 'etcdutl 3.6.0'], 'etcdutl 3.5.21'],
    ['3.5.16', ['etcdctl 3.5.21', 'etcdutl 3.5.12'], 'etcdutl 3.5.12'],
    // etcdutl before 3.5.10 cannot bump the revision.
    ['3.5.16', ['etcdctl 3.5.21', 'etcdutl 3.5.2'], 'etcdctl 3.5.21'],
    ['3.5.16', ['etcdutl 3.7.1', 'etcdutl 3.6.0'], 'etcdutl 3.6.0'],
    ['3.6.1', ['etcdutl 3.4.1', 'etcdutl 3.5.2'], 'etcdutl 3.5.2'],
  ])('of etcd %s, among %j, is %s', (version, names, expected) => {
    expect(selectBestTool(names.map(tool), version)?.path).toBe(`/${expected}`);
  });

  it("is the host's own rather than the one in etcd's container, if it is equally capable", () => {
    const best = (...of: readonly EtcdTool[]) => selectBestTool(of, '3.5.16')?.path;
    expect(best(contained('etcdutl 3.5.21'), tool('etcdutl 3.5.16'))).toBe('/etcdutl 3.5.16');
    expect(best(contained('etcdutl 3.5.21'), tool('etcdctl 3.5.16'))).toBe('/etcdctl 3.5.16');
    // The host's program cannot bump revisions, or has another minor version.
    expect(best(contained('etcdutl 3.5.21'), tool('etcdutl 3.5.9'))).toBe('/proc/7/etcdutl 3.5.21');
    expect(best(contained('etcdutl 3.5.21'), tool('etcdutl 3.6.0'))).toBe('/proc/7/etcdutl 3.5.21');
  });
});
