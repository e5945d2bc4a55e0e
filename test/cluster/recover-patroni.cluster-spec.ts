import { cpSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireEtcd } from '@etcd-kloset/testing';
import { type Host, Hosts } from './support/hosts.ts';
import { LEADER_TTL_SECONDS, query, sharePatroni, startPatroni } from './support/patroni.ts';
import { installRelease, prepareRelease, runAsOperator, tryOnWorkstation } from './support/single-cluster.ts';
import { installEtcd } from './support/systemd-etcd.ts';
import { waitFor } from './support/wait.ts';
import { readCommands } from './support/workstation.ts';

const [SETUP] = readCommands('docs/getting-started.md', 'Protect a cluster');
const LEADER_KEY = '/service/pg/leader';
const UNITS = 'patroni.service pooler.service web.service';

describe('Patroni on three hosts', () => {
  let hosts: Hosts;
  let members: Host[];
  let storeOptions: string;
  let committedRows = 0;

  const onAllHosts = (script: string): Promise<string[]> =>
    Promise.all(members.map((host) => host.sh(script)));
  const readStoredLeader = async (): Promise<string> =>
    (await tryOnWorkstation(hosts, `etcd-kloset get latest ${LEADER_KEY} ${storeOptions}`)).stdout.trim();
  const recover = (words: string): Promise<string> =>
    runAsOperator(hosts.desk, `etcd-kloset recover ${words} ${storeOptions}`);

  /** Waits until PostgreSQL answers on all these hosts, and exactly one of them is a primary. */
  function findPrimary(candidates = members): Promise<Host> {
    return waitFor('one primary', async () => {
      const answers = await Promise.all(candidates.map((host) => query(host, 'select pg_is_in_recovery()')));
      const primaries = candidates.filter((_, at) => answers[at] === 'f');
      return primaries.length === 1 && primaries[0]!;
    });
  }

  async function commitRows(primary: Host, readers = members): Promise<void> {
    await query(primary, 'insert into orders select generate_series(1, 1000)');
    committedRows += 1000;
    for (const host of readers)
      await waitFor(`the rows on ${host.name}`, async () => (await countRows(host)) === committedRows);
  }

  const countRows = async (host: Host): Promise<number> =>
    Number(await query(host, 'select count(*) from orders'));

  async function expectOnePrimaryWithEveryRow(): Promise<void> {
    const primary = await findPrimary();
    expect(await countRows(primary)).toBe(committedRows);
    await commitRows(primary);
  }

  beforeAll(async () => {
    hosts = await Hosts.create('3.5');
    members = ['cp1', 'cp2', 'cp3'].map((name) => hosts.host(name));
    cpSync(path.dirname((await requireEtcd('3.5')).etcd), path.join(hosts.share, 'etcd'), {
      recursive: true,
    });
    await sharePatroni(hosts);
    await hosts.desk.bootBlank();
    await Promise.all(members.map((host) => host.bootBlank()));
    await Promise.all(members.map((host) => installEtcd(host, members)));
    await Promise.all(members.map(startPatroni));
    await onAllHosts(`install /share/etcd/etcd{ctl,utl} /usr/local/bin/; cd /etc/systemd/system
      unit() { printf '[Unit]\\n%s\\n[Service]\\nExecStart=/bin/sleep infinity\\n' $2 >$1; }
      unit pooler.service BindsTo=patroni.service; unit web.service PartOf=pooler.service
      systemctl daemon-reload; systemctl start ${UNITS}`);
    await prepareRelease({ hosts });
    await installRelease(hosts.desk, 'archive');
    await query(await findPrimary(), 'create table orders (id int)');
    await runAsOperator(hosts.desk, SETUP!);
    storeOptions = /etcd-kloset snapshots (.*)/.exec(await hosts.desk.sh('cat recovery-sheet-prod.txt'))![1]!;
    // A backup on the hour would change what `latest` means.
    await onAllHosts(`systemctl stop etcd-kloset-status.timer; mkdir -p /etc/systemd/system/etcd-backup.timer.d
      printf '[Timer]\\nOnCalendar=\\nOnActiveSec=1d\\n' >/etc/systemd/system/etcd-backup.timer.d/test.conf; systemctl daemon-reload`);
  });
  afterAll(() => hosts.remove());

  it.each(['the last snapshot', 'latest'])(
    "has one primary with every committed row after a failover, the loss of etcd's data, and recover %s",
    async (point) => {
      const oldPrimary = await findPrimary();
      const others = members.filter((host) => host !== oldPrimary);
      const { snapshot } = JSON.parse(await oldPrimary.sh('etcd-kloset backup --json')) as {
        snapshot: string;
      };
      await oldPrimary.sh('systemctl stop patroni');
      const newPrimary = await findPrimary(others);
      await commitRows(newPrimary, others);
      await waitFor(
        'the failover in the change log',
        async () => (await readStoredLeader()) === newPrimary.name,
      );

      // etcd dies without a stop job, so Patroni keeps running.
      await onAllHosts(`sed -i s/Restart=always/Restart=no/ /etc/systemd/system/etcd.service; systemctl daemon-reload
        systemctl kill --signal KILL etcd; rm -r /var/lib/etcd/member`);
      await sleep(LEADER_TTL_SECONDS * 1000);
      const output = await recover(`${point === 'latest' ? point : snapshot} --ssh cp1,cp2,cp3`);
      expect(output).toMatch(/are ended, which removes \d keys \("\/service\/pg\/leader"/);
      expect(output).toContain(
        `On ${newPrimary.name}, these units stop together with etcd, and are started again: ${UNITS.replaceAll(' ', ', ')}.`,
      );
      expect(output).toContain(`On ${oldPrimary.name}, these units depend on etcd, but do not run`);
      expect(output.match(/matches the snapshot/g)).toHaveLength(3);
      expect(output).not.toMatch(/Kubernetes|API server|control plane|kubelet/);
      expect(await oldPrimary.sh(`etcdctl get ${LEADER_KEY} --print-value-only`)).not.toBe(oldPrimary.name);
      for (const host of others)
        expect(await host.sh(`systemctl is-active ${UNITS}`)).toBe('active\nactive\nactive');

      await oldPrimary.sh(`systemctl start ${UNITS}`);
      await expectOnePrimaryWithEveryRow();
    },
  );

  it('runs again on a host that rejoins', async () => {
    const primary = await findPrimary();
    const replica = members.find((host) => host !== primary)!;
    await replica.sh('systemctl kill --signal KILL etcd; rm -r /var/lib/etcd/member');
    expect(await recover(`--ssh ${primary.name} --rejoin ${replica.name}`)).toContain(
      'start patroni.service',
    );
    expect(await replica.sh(`systemctl is-active ${UNITS}`)).toBe('active\nactive\nactive');
    await expectOnePrimaryWithEveryRow();
  });
});
