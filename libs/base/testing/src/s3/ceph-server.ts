import { randomUUID } from 'node:crypto';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { reserveFreePorts } from '../free-ports.ts';
import { run } from '../run.ts';
import { ServerProcess } from '../server-process.ts';
import { S3Server } from './s3-server.ts';

/** Ceph's S3 gateway on a cluster of one monitor and one OSD, which keeps its data in memory. */
export class CephServer extends S3Server {
  readonly #daemons = [new ServerProcess('ceph-mon'), new ServerProcess('ceph-osd')] as const;

  /** Starts the cluster and waits until the gateway responds. `gateway` is the result of `requireCeph`. */
  static async start(gateway: string): Promise<CephServer> {
    const [port, monitorPort] = (await reserveFreePorts(2)) as [number, number];
    const server = new CephServer('ceph', port);
    const [monitorProcess, osdProcess] = server.#daemons;
    const getProgramPath = (name: string): string => path.join(path.dirname(gateway), name);
    const [libraryFolder] = globSync(path.join(path.dirname(gateway), '../usr/lib/*-linux-gnu*'));
    const [cephFsid, monitorAddress] = [randomUUID(), `[v2:127.0.0.1:${monitorPort}]`];
    const env = { PATH: process.env['PATH'], CEPH_CONF: path.join(server.folder, 'ceph.conf') };
    const settings = {
      fsid: cephFsid,
      mon_host: monitorAddress,
      public_addr: '127.0.0.1',
      cluster_addr: '127.0.0.1',
      auth_cluster_required: 'none',
      auth_service_required: 'none',
      auth_client_required: 'none',
      ms_mon_client_mode: 'crc',
      run_dir: server.folder,
      admin_socket: '""',
      log_file: '/dev/stderr',
      mon_cluster_log_to_file: false,
      plugin_dir: `${libraryFolder!}/ceph`,
      erasure_code_dir: `${libraryFolder!}/ceph/erasure-code`,
      osd_class_dir: `${libraryFolder!}/rados-classes`,
      mon_data: path.join(monitorProcess.folder, 'data'),
      mon_data_avail_crit: 1,
      osd_data: path.join(osdProcess.folder, 'data'),
      osd_objectstore: 'memstore',
      memstore_device_bytes: 4 * 2 ** 30,
      osd_pool_default_size: 1,
      osd_pool_default_pg_num: 4,
      osd_crush_chooseleaf_type: 0,
      rgw_data: server.folder,
      rgw_frontends: `beast endpoint=127.0.0.1:${port}`,
      rgw_thread_pool_size: 32,
    };
    const cephConfLines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
    writeFileSync(env.CEPH_CONF, `[global]\n${cephConfLines.join('')}`);
    mkdirSync(settings.osd_data);
    const monitorMapPath = path.join(server.folder, 'monmap');
    const assumeReady = (): Promise<boolean> => Promise.resolve(true);
    try {
      await run(
        getProgramPath('monmaptool'),
        ['--create', '--fsid', cephFsid, '--addv', 'a', monitorAddress, monitorMapPath],
        { env },
      );
      await run(getProgramPath('ceph-mon'), ['--id=a', '--mkfs', '--monmap', monitorMapPath], { env });
      await monitorProcess.launch(getProgramPath('ceph-mon'), ['--id=a', '--foreground'], assumeReady, {
        env,
      });
      await run(getProgramPath('ceph-osd'), ['--id=0', '--mkfs', '--no-mon-config'], { env });
      await osdProcess.launch(getProgramPath('ceph-osd'), ['--id=0', '--foreground'], assumeReady, { env });
      const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = server.credentials;
      const userFlags = ['--uid=root', '--display-name=root', `--access-key=${id}`, `--secret-key=${secret}`];
      await run(getProgramPath('radosgw-admin'), ['user', 'create', ...userFlags], { env });
      await server.launch(gateway, ['--foreground'], () => server.isServing(), { env });
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  override async stop(): Promise<void> {
    await Promise.all([super.stop(), ...this.#daemons.map((daemon) => daemon.stop())]);
  }
}
