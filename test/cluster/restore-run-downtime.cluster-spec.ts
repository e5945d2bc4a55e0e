import { loadavg } from 'node:os';
import { HostedEtcd } from './support/hosted-etcd.ts';
import { installWithRestores, RestoreRuns } from './support/restore-runs.ts';
import { useCluster } from './support/test-cluster.ts';

const DATABASE_BYTES = 400e6;
/** Writes 50 transactions of 100 keys, with random values of 3,600 bytes. */
const FILL = `for batch in $(seq 50); do
  { echo; head -c 270000 /dev/urandom | base64 -w 3600 | awk -v at="$0-$batch" '{ print "put /filler/" at "-" NR, $1 }'; echo; echo; } | etcdctl txn >/dev/null
done`;

// It prints the figures for docs/reference/performance.md.
describe('the downtime of a RestoreRun', () => {
  const cluster = useCluster({ controlPlanes: 1 });

  it('is measured for a database of 400 MB', async () => {
    await installWithRestores(cluster());
    const hosted = new HostedEtcd(cluster());
    const runs = new RestoreRuns(cluster(), hosted);
    await hosted.install();
    await hosted.tenant('create configmap kept');
    const readSize = async (): Promise<number> =>
      Number(/"DBSize" : (\d+)/.exec(await hosted.etcdctl('endpoint status -w fields'))![1]);
    const countKeys = async (): Promise<string> =>
      /"Count" : (\d+)/.exec(await hosted.etcdctl('get --prefix /filler/ --count-only -w fields'))![1]!;
    for (let round = 0; (await readSize()) < DATABASE_BYTES; round++)
      await hosted.kubectl(`exec etcd-0 -- sh -ec "$(cat)" ${round}`, FILL);
    const [snapshot, keys] = [await hosted.addTarget(), await countKeys()];
    process.stderr.write(`The database has ${await readSize()} bytes and ${keys} filler keys.\n`);

    for (const name of ['first', 'second']) {
      await hosted.tenant('create configmap discarded');
      const { phase, downtimeSeconds } = await runs.restore(name, { snapshot });
      process.stderr.write(`Downtime: ${downtimeSeconds!} s (load ${loadavg()[0]!.toFixed(1)})\n`);
      expect([phase, await hosted.listConfigMaps(), await countKeys()]).toEqual(['Complete', 'kept', keys]);
    }
  });
});
