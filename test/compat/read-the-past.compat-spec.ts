import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  KubeApiserver,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { PROGRAM, runJson } from '../e2e/support/command.ts';
import { inRepository, text } from '../shipping/support/repository.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);
const section = text('docs/inspect.md')
  .split('## Read the past with kubectl and Helm\n')[1]!
  .split('\n## ')[0]!;
const [serve, read] = Array.from(section.matchAll(/```sh\n([^]*?)```/g), ([, block]) => block!);

const programs = Promise.all([
  requireEtcd(),
  requireKubeApiserver(),
  provideTool('kubectl'),
  provideTool('helm'),
]);

await describeWith(
  programs,
  'the recipe for a temporary kube-apiserver',
  ([tools, apiserver, kubectl, helm]) => {
    it('lets kubectl and Helm read a release that was uninstalled after the backup', async () => {
      for (const name of ['bin', 'chart/templates']) mkdirSync(at(name), { recursive: true });
      const links = {
        ...kubectl.programs,
        ...helm.programs,
        'kube-apiserver': apiserver,
        etcd: tools.etcd,
        etcdutl: tools.etcdutl!,
      };
      for (const [name, file] of Object.entries(links))
        writeFileSync(at(`bin/${name}`), `#!/bin/sh\nexec '${file}' "$@"\n`, { mode: 0o755 });
      writeFileSync(at('bin/etcd-kloset'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`, {
        mode: 0o755,
      });
      symlinkSync(inRepository('docs/examples/kube-apiserver.sh'), at('kube-apiserver.sh'));
      writeFileSync(at('chart/Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.2.3\n');
      writeFileSync(
        at('chart/templates/map.yaml'),
        'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: prices }\n',
      );
      const env = {
        PATH: `${at('bin')}:/usr/bin:/bin`,
        HOME: folder,
        PORT: String((await reserveFreePorts(1))[0]),
        ETCD_KLOSET_STORE: at('store'),
        ETCD_KLOSET_CLUSTER: 'prod',
        ETCD_KLOSET_KEY_FILE: at('identity.txt'),
      };
      const shell = async (script: string): Promise<string> =>
        (await run('sh', ['-ec', script], { env, cwd: folder })).stdout;

      const etcd = await EtcdCluster.start();
      try {
        const kube = await KubeApiserver.start(apiserver, { etcd: etcd.endpoints });
        try {
          await runJson(['init', at('store'), '--generate-identity', at('identity.txt')]);
          await shell(`export KUBECONFIG=${kube.kubeconfig}
          helm install shop ./chart --namespace shop --create-namespace
          etcd-kloset backup --endpoints ${etcd.endpoints[0]!}
          helm uninstall shop --namespace shop`);
        } finally {
          await kube.stop();
        }
      } finally {
        await etcd.stop();
      }

      let hasEnded = false;
      const drill = shell(serve!).finally(() => (hasEnded = true));
      const reading = pollUntil(() => hasEnded || existsSync(at('past.kubeconfig'))).then(() =>
        hasEnded ? '' : shell(read!),
      );
      const outputs = await Promise.all([drill, reading]);
      expect(outputs).toEqual([
        expect.stringContaining('passed: drill of prod'),
        expect.stringMatching(/prices[^]*deployed\s+shop-1\.2\.3/),
      ]);
    });
  },
);
