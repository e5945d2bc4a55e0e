import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  helmTemplate,
  makeCertificates,
  needs,
  provideTool,
  requireEtcd,
  requireRedis,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { ServiceProcess } from '../e2e/support/services/service-process.ts';
import { makeServicesStore } from '../e2e/support/services/test-store.ts';
import { parseObjects } from './support/chart.ts';
import { inRepository } from './support/repository.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);

/** OpenShift runs a pod as a user without a name, in the root group, with an `fsGroup` of the same number. */
const USER = 1_000_660_000;

/**
 * Prepares a network without IPv4, starts etcd and Redis there, and runs the service as that user. The repository
 * is mounted again, because the user may not be allowed to enter its parent folders. The shell stays process 1, so
 * that all of them end with it.
 */
const POD = `
  ip link set lo up && ip address delete 127.0.0.1/8 dev lo
  mount --bind "$REPOSITORY" "$FOLDER/repository"
  "$SERVER_ETCD" --data-dir="$FOLDER/etcd" --client-cert-auth --trusted-ca-file="$CA" --cert-file="$CERT" --key-file="$KEY" \\
    --listen-client-urls='https://[::1]:2379' --advertise-client-urls='https://[::1]:2379' --listen-peer-urls='http://[::1]:2380' \\
    --initial-advertise-peer-urls='http://[::1]:2380' --initial-cluster='default=http://[::1]:2380' > /dev/null 2>&1 &
  "$SERVER_REDIS" --bind ::1 --dir "$FOLDER" --appendonly yes > /dev/null &
  cd /
  setpriv --reuid=${USER} --regid=0 --groups=${USER} --no-new-privs "$FOLDER/node" "\${@:2}" &
  wait $!
`;

const INSTALLER = inRepository('apps/installer/dist/main.js');

const tools = Promise.all([requireEtcd('3.5'), requireRedis(), provideTool('helm')]);
await describeWith(tools, 'the all-in-one pod of the chart', ([{ etcd }, redis]) => {
  needs('root', 'mount', { program: 'ip' }).it(
    'backs up a cluster in an IPv6-only network, as a user that OpenShift assigns',
    async () => {
      const tls = {
        caFile: at('etc/tls/ca.crt'),
        certFile: at('etc/tls/client.crt'),
        keyFile: at('etc/tls/client.key'),
      };
      const values = {
        image: { name: 'x' },
        allInOne: { enabled: true },
        config: { clusters: { prod: { store: 'main', endpoints: ['https://[::1]:2379'], tls } } },
      };
      const objects = parseObjects(await helmTemplate(values));
      const configuration = objects.flatMap(({ data }) => data?.['etcd-kloset.yaml'] ?? [])[0]!;
      const certificates = await makeCertificates(at('certificates'));
      const client = await certificates.client('kube-etcd-healthcheck-client');
      for (const name of ['repository', 'etc/redis', 'var/spool', 'var/cache', 'var/lib', 'var/state'])
        mkdirSync(at(name), { recursive: true });
      const store = await makeServicesStore(folder, 'main', at('var/lib/store'));
      writeFileSync(
        at('etc/config.yaml'),
        configuration.replace(/ (\/[\w/]+)\/etcd-kloset/g, ` ${folder}$1`),
      );
      writeFileSync(at('etc/redis/url'), 'redis://[::1]:6379');
      cpSync(store.writerKeyFile, at('etc/keys/writer.key'));
      cpSync(certificates.ca, tls.caFile);
      cpSync(client.cert, tls.certFile);
      cpSync(client.key, tls.keyFile);
      cpSync(process.execPath, at('node'));
      // The kubelet gives Secrets and volumes to the fsGroup.
      chmodSync(folder, 0o755);
      await run('chown', ['-R', `0:${USER}`, at('etc')]);
      await run('chmod', ['-R', 'u=rX,g=rX,o=', at('etc')]);
      await run('chown', ['-R', `${USER}:${USER}`, at('var')]);

      const { token, hash } = newApiKey('admin');
      const pod = await ServiceProcess.start('embedded', {
        configFile: at('etc/config.yaml'),
        release: at('repository'),
        launcher: ['unshare', '--net', '--mount-proc', '--pid', '--kill-child', 'bash', '-ec', POD, 'pod'],
        env: {
          REPOSITORY: inRepository(),
          FOLDER: folder,
          SERVER_ETCD: etcd,
          SERVER_REDIS: redis,
          CA: certificates.ca,
          CERT: certificates.server.cert,
          KEY: certificates.server.key,
          HOME: '/',
          ADMIN_KEY_HASH: hash,
          ETCD_KLOSET_OPS_PORT: '9464',
          ETCD_KLOSET_STATE: at('var/state'),
        },
      });
      try {
        const runInPod = async (...args: string[]): Promise<string> => {
          const env = { ...process.env, API_URL: 'http://[::1]:8080', API_KEY: token };
          return (await run('nsenter', [`--target=${pod.pid}`, '--net', process.execPath, ...args], { env }))
            .stdout;
        };
        const output = await runInPod(INSTALLER, 'smoke-test');
        expect(output).toMatch(/^ok +Backup of prod: .*proof: proven$/m);
        expect(output).toContain(`--store ${at('var/lib/store')} --store-id `);
        expect(
          await runInPod('--print', "fetch('http://[::1]:9464/readyz').then((r) => r.status)"),
        ).toContain('200');
        expect(pod.log.filter(({ level }) => level === 'error')).toEqual([]);
      } finally {
        await pod.kill();
      }
    },
  );
});
