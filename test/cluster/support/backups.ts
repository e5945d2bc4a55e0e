import { globSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { type Host, type Hosts, type ShellResult } from './hosts.ts';
import { S3_CREDENTIALS_FILE, startMinio } from './minio.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');

/** The unpacked release archive, as every host sees it. A host uses it only after {@link Backups.installTimer}. */
const PROGRAM = '/share/etcd-kloset-*-linux-*';

const STORE = 's3://backups/etcd?endpoint=http%3A%2F%2F10.77.0.1%3A7070';

const KUBEADM_SETTINGS = `ETCD_KLOSET_ATTACH_PRESET=kubeadm
ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
ETCDCTL_CERT=/etc/kubernetes/pki/etcd/healthcheck-client.crt
ETCDCTL_KEY=/etc/kubernetes/pki/etcd/healthcheck-client.key
`;

/** A store in MinIO on the workstation, where the operator has the program and the owner's key. */
export class Backups {
  readonly #desk: Host;

  private constructor(desk: Host) {
    this.#desk = desk;
  }

  static async create(hosts: Hosts): Promise<Backups> {
    const { desk, share } = hosts;
    if (globSync(path.join(share, path.basename(PROGRAM))).length === 0) {
      await run(process.execPath, ['apps/cli/bundle.ts', '--unpacked', '--output', share, process.arch], {
        cwd: ROOT,
      });
    }
    await desk.writeFile('/root/aws', S3_CREDENTIALS_FILE);
    await desk.writeFile(
      '/root/operator.env',
      `export ETCD_KLOSET_STORE='${STORE}' ETCD_KLOSET_CLUSTER=prod ETCD_KLOSET_KEY_FILE=/root/identity.txt AWS_SHARED_CREDENTIALS_FILE=/root/aws\n`,
    );
    await desk.sh(`ln -s ${PROGRAM}/etcd-kloset /usr/local/bin/`);
    await startMinio(hosts, 'backups');
    await desk.sh(`AWS_SHARED_CREDENTIALS_FILE=aws etcd-kloset init '${STORE}' --generate-identity identity.txt
      . operator.env; etcd-kloset keys writer --output writer.key`);
    return new Backups(desk);
  }

  /** Installs the program and its hourly timer as the manual describes. */
  async installTimer(host: Host, settings = KUBEADM_SETTINGS): Promise<void> {
    for (const file of ['writer.key', 'aws'])
      await host.writeFile(`/etc/etcd-kloset/${file}`, `${await this.#desk.sh(`cat ${file}`)}\n`);
    await host.writeFile(
      '/etc/etcd-kloset/backup.env',
      `ETCD_KLOSET_STORE=${STORE}\nETCD_KLOSET_CLUSTER=prod\n${settings}`,
    );
    // The timer must be active, but a backup on the hour would change what `latest` means in the middle of a test.
    await host.writeFile(
      '/etc/systemd/system/etcd-backup.timer.d/test.conf',
      '[Timer]\nOnCalendar=\nOnActiveSec=1d\n',
    );
    await host.sh(`ln -s ${PROGRAM} /opt/etcd-kloset; cp /opt/etcd-kloset/systemd/etcd-* /etc/systemd/system
      systemctl daemon-reload; systemctl enable --now etcd-backup.timer`);
  }

  /** Runs the host's backup service. @returns the snapshot's id */
  async backUp(host: Host): Promise<string> {
    await host.sh('systemctl start etcd-backup.service || { journalctl -u etcd-backup -n 20 >&2; exit 1; }');
    return (await this.json<{ snapshot: string }>('show latest')).snapshot;
  }

  /** Runs a script on the workstation, with the store and the owner's key in its environment. */
  script(script: string): Promise<ShellResult> {
    return this.#desk.trySh(`. operator.env; ${script}`);
  }

  run(words: string): Promise<ShellResult> {
    return this.script(`etcd-kloset ${words}`);
  }

  /** Runs a command that must succeed. */
  async json<T>(words: string): Promise<T> {
    const { code, stdout, stderr } = await this.run(`${words} --json`);
    if (code !== 0) throw new Error(`etcd-kloset ${words} exited with ${code}:\n${stderr}\n${stdout}`);
    return JSON.parse(stdout) as T;
  }
}
