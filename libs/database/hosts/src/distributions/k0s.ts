/* The paths follow k0s's pkg/config/cfgvars.go and pkg/component/controller/etcd.go. */
import { suggestCommand } from '@etcd-kloset/errors';
import { HostError } from '../errors.ts';
import { parseGoFlags } from '../find-etcd-command.ts';
import { existsOnHost, type HostFiles } from '../host-files.ts';
import { readServiceByName } from '../systemd.ts';

/** Explains what to do on a k0s controller. Returns undefined on any other host. */
export async function recogniseK0s(files: HostFiles): Promise<HostError | undefined> {
  const service = await readServiceByName(files, 'k0scontroller.service');
  const words = service?.commands[0] ?? [];
  const dataDir =
    new Map(parseGoFlags(words.slice(words.indexOf('controller') + 1))).get('data-dir') ?? '/var/lib/k0s';
  // A worker has the certificate of the authority too, but not its key.
  if (service === undefined && !(await existsOnHost(files, `${dataDir}/pki/ca.key`))) return undefined;
  const sqlitePath = `${dataDir}/db/state.db`;
  if (!(await existsOnHost(files, `${dataDir}/etcd/member`)) && (await existsOnHost(files, sqlitePath))) {
    return new HostError(
      'host.no-etcd',
      `k0s on this host keeps its state in SQLite (${sqlitePath}), not in etcd.`,
      {
        advice: 'etcd-kloset works only with etcd. Use `k0s backup` and `k0s restore`.',
      },
    );
  }
  const backupCommand = suggestCommand('backup', [], {
    store: 'STORE',
    cluster: 'NAME',
    endpoints: 'https://127.0.0.1:2379',
    cacert: `${dataDir}/pki/etcd/ca.crt`,
    cert: `${dataDir}/pki/apiserver-etcd-client.crt`,
    key: `${dataDir}/pki/apiserver-etcd-client.key`,
    attach: `${dataDir}/pki`,
  });
  return new HostError(
    'host.unsupported',
    'This host runs k0s, whose etcd `setup` and `recover` cannot control.',
    {
      advice:
        `To back it up, schedule \`${backupCommand}\`, and attach k0s.yaml and any EncryptionConfiguration too. ` +
        'To restore it, run `k0s stop` on every controller, make a data directory for each with `restore --data-dir`, ' +
        `put it in the place of ${dataDir}/etcd with the same owner, and run \`k0s start\`. If k0s uses an external etcd, name the hosts of that etcd instead.`,
    },
  );
}
