import { completeCommands } from './complete-commands.ts';

describe('the commands in a remedy', () => {
  it.each([
    ['`etcd-kloset repair`', ['a b'], "`etcd-kloset repair --store 's3://b?region=x' --cluster 'a b'`"],
    ['`etcd-kloset locks extend`', ['a', 'b'], "`etcd-kloset locks extend --store 's3://b?region=x'`"],
    ['`etcd-kloset check --store /copy`', ['a'], '`etcd-kloset check --store /copy`'],
    ['`etcd-kloset setup`', ['a'], '`etcd-kloset setup`'],
  ])('name the place of their problem where that applies: %s', (text, clusters, completed) => {
    expect(completeCommands(text, { clusters }, 's3://b?region=x')).toBe(completed);
  });
});
