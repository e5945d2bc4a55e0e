import { expectTranscript } from '../e2e/support/transcript.ts';
import { type Backups } from './support/backups.ts';
import { type Host } from './support/hosts.ts';
import { encryptSecrets, listStatuses, type RecoverAnswer, setUpBackups } from './support/recovery.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

const REHEARSE = 'recover --rehearse --ssh cp6 --yes --check-timeout 90s';
const PASSED = { etcd: 'passed', secrets: 'passed', 'api-server': 'passed' };
const WEBHOOK_PORT = 9443;

/** Everything on a host that a rehearsal could leave behind. */
const LIST_TRACES = `ls -A /var/lib /opt /tmp /etc/kubernetes /etc/kubernetes/manifests | grep -v node-compile-cache
  for kind in containers snapshots leases; do ctr -n k8s.io $kind list; done
  grep etcd-kloset /proc/mounts || true; ps -eo args | grep -E '[e]tcd|[k]ube-apiserver' | grep -v grep || true`;

describe('a rehearsal beside a running cluster', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let backups: Backups;
  let production: Host;
  let spare: Host;
  let blankState: string | undefined;

  const countPackets = async (host: Host, chain: string): Promise<number> =>
    Number(await host.sh(`iptables -nvxL ${chain} | awk '/counted/ { print $1 }'`));
  const readLastDrill = async (): Promise<unknown> =>
    (JSON.parse((await backups.run('status --json')).stdout) as { clusters: { drill: unknown }[] })
      .clusters[0]!.drill;
  const rehearse = async (): Promise<{ code: number; checks: Record<string, string>; output: string }> => {
    const { code, stdout, stderr } = await backups.run(`${REHEARSE} --json`);
    const { checks = [] } = JSON.parse(stdout || '{}') as Partial<RecoverAnswer>;
    if (checks.length === 0) throw new Error(stdout + stderr);
    return { code, checks: listStatuses({ checks }), output: stdout + stderr };
  };
  /** Backs up with a copy of the host's files that `script` has changed. Production keeps its own. */
  const backUpChangedFiles = async (script: string): Promise<void> => {
    await production.sh(`rm -rf copy; mkdir copy; tar -cC / etc/kubernetes var/lib/kubelet/{config.yaml,kubeadm-flags.env,pki} | tar -xC copy
      (cd copy/etc/kubernetes; ${script}); /opt/etcd-kloset/etcd-kloset backup --attach-root "$PWD/copy"`);
  };

  beforeEach(async () => {
    if (blankState !== undefined) return;
    const { desk, hosts, controlPlanes } = cluster();
    [production, spare] = [controlPlanes[0]!, hosts.host('cp6')];
    [backups] = await Promise.all([setUpBackups(cluster()), spare.bootBlank(), encryptSecrets(cluster())]);
    await cluster().runNewPod();
    // Every API server writes its own lease when it starts, and therefore calls this webhook.
    const webhook = {
      name: 'leases.example.com',
      clientConfig: { url: `https://${desk.address}:${WEBHOOK_PORT}/` },
      rules: [
        { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['leases', 'endpoints'] },
      ],
      failurePolicy: 'Ignore',
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    };
    await cluster().kubectl(
      'apply -f -',
      JSON.stringify({
        apiVersion: 'admissionregistration.k8s.io/v1',
        kind: 'ValidatingWebhookConfiguration',
        metadata: { name: 'leases' },
        webhooks: [webhook],
      }),
    );
    await desk.sh(`iptables -I INPUT -p tcp --dport ${WEBHOOK_PORT} -m comment --comment counted`);
    await waitFor('a call of the webhook', async () => (await countPackets(desk, 'INPUT')) > 0);
    await backups.backUp(production);
    blankState = await spare.sh(LIST_TRACES);
  });

  it('passes, sends no packet except those of ssh, adds only its report, and leaves nothing', async () => {
    await production.sh(`iptables -I INPUT -s ${spare.address} -m comment --comment counted`);
    await spare.sh(
      'iptables -A OUTPUT -p tcp --sport 22 -j ACCEPT; iptables -A OUTPUT ! -o lo -m comment --comment counted',
    );
    const snapshots = await backups.json('snapshots');
    const { code, stdout, stderr } = await backups.run(REHEARSE);
    expect(stderr + stdout).toMatch(
      /it serves 4 namespaces, 1 node, \d+ pods and \d+ Secrets?\n\npassed: .* s\n/,
    );
    expect(code).toBe(0);
    expectTranscript('docs/drills.md', 'rehearsal', stderr + stdout);
    expect([await countPackets(production, 'INPUT'), await countPackets(spare, 'OUTPUT')]).toEqual([0, 0]);
    expect(await spare.sh(LIST_TRACES)).toBe(blankState);
    expect(await backups.json('snapshots')).toEqual(snapshots);
    expect(await readLastDrill()).toMatchObject({ passed: true, recoveryMs: expect.any(Number) as number });
    // The spare itself can reach production, and the counters show it.
    await spare.sh(`curl -fsSk https://${production.address}:6443/readyz`);
    expect([await countPackets(production, 'INPUT'), await countPackets(spare, 'OUTPUT')]).not.toContain(0);
  });

  it('refuses a host of the cluster', async () => {
    expect(await backups.run('recover --rehearse --ssh cp1 --yes')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('cp1 is not a spare') as string,
    });
  });

  it.each([
    ['Ctrl-C', () => cluster().desk.sh('kill -INT "$(cat pid)"')],
    ['the loss of the workstation', () => cluster().desk.sh('kill -KILL "$(cat pid)"')],
    [
      'a silent loss of the connection',
      () =>
        spare.sh(`iptables -I INPUT -p tcp --dport 22 -j DROP; trap 'iptables -D INPUT 1' EXIT
      timeout 300 sh -c 'while [ -e /var/lib/etcd-kloset ]; do sleep 1; done'`),
    ],
    ['a kill on the spare', () => spare.sh('kill -KILL $(ps -o ppid= -C unshare)')],
  ])('removes itself after %s, and records nothing', async (_, interrupt) => {
    const lastDrill = await readLastDrill();
    const running = backups.script(`set -m; etcd-kloset ${REHEARSE} & echo $! > pid; wait $!`);
    // The paused API server keeps the rehearsal from finishing first.
    const pid = await spare.sh(
      `timeout 120 sh -c 'until pgrep -x kube-apiserver; do sleep 0.1; done' | tee pid; kill -STOP "$(cat pid)"`,
    );
    expect(await spare.sh(`nsenter -t ${pid} -n ip -brief link show up | cut -d' ' -f1`)).toBe('lo');
    await interrupt();
    expect((await running).code).not.toBe(0);
    await waitFor('the removal', async () => (await spare.sh(LIST_TRACES)) === blankState);
    expect(await readLastDrill()).toEqual(lastDrill);
  });

  it('passes at the next attempt, on the spare itself', async () => {
    for (const file of ['operator.env', 'identity.txt', 'aws'])
      await spare.writeFile(file, `${await cluster().desk.sh(`cat ${file}`)}\n`);
    const answer = await spare.sh(
      '. operator.env; /share/etcd-kloset-*-linux-*/etcd-kloset recover --rehearse --yes --json',
    );
    expect(listStatuses(JSON.parse(answer) as RecoverAnswer)).toEqual(PASSED);
    expect(await spare.sh(LIST_TRACES)).toBe(blankState);
  });

  it('fails and records the failure if the Secrets do not decrypt', async () => {
    await backUpChangedFiles(
      `sed -i 's#"secret":"[^"]*"#"secret":"${Buffer.alloc(32).toString('base64')}"#' pki/encryption.yaml`,
    );
    expect(await rehearse()).toMatchObject({
      code: 1,
      checks: { etcd: 'passed', secrets: 'failed' },
      output: expect.stringContaining('default/password') as string,
    });
    expect(await readLastDrill()).toMatchObject({ passed: false });
    expect(await spare.sh(LIST_TRACES)).toBe(blankState);
  });

  it('fails with the log of an API server that does not start', async () => {
    await backUpChangedFiles('sed -i s/--allow-privileged/--mistyped/ manifests/kube-apiserver.yaml');
    expect(await rehearse()).toMatchObject({
      code: 1,
      checks: { 'api-server': 'failed' },
      output: expect.stringContaining('unknown flag: --mistyped') as string,
    });
  });

  it("passes with an external etcd, kubespray's folders, and the files of an earlier snapshot", async () => {
    await backUpChangedFiles(`rm manifests/etcd.yaml pki/etcd/{server,peer}.*; mv pki ssl; ln -s ssl pki
      sed -i 's#/etc/kubernetes/pki#/etc/kubernetes/ssl#; s#127.0.0.1:2379#${production.address}:2379#' manifests/*`);
    await production.sh(`set -a; . <(grep -v ATTACH /etc/etcd-kloset/backup.env); AWS_SHARED_CREDENTIALS_FILE=/etc/etcd-kloset/aws
      /opt/etcd-kloset/etcd-kloset backup --key-file /etc/etcd-kloset/writer.key`);
    const packets = await countPackets(production, 'INPUT');
    expect(await rehearse()).toEqual({ code: 0, checks: PASSED, output: expect.any(String) as string });
    expect(await countPackets(production, 'INPUT')).toBe(packets);
  });

  it('is inconclusive if only a KMS can decrypt a Secret', async () => {
    const lastDrill = await readLastDrill();
    const callEtcd = (method: string, value = ''): Promise<string> =>
      production.sh(
        `cd /etc/kubernetes/pki/etcd; curl -fsS --cacert ca.crt --cert peer.crt --key peer.key -d @- https://127.0.0.1:2379/v3/kv/${method}`,
        JSON.stringify({ key: btoa('/registry/secrets/default/kms'), value: btoa(value) }),
      );
    await callEtcd('put', 'k8s:enc:kms:v2:vault:ciphertext');
    await backUpChangedFiles(
      `sed -i 's#"providers":\\[#&{"kms":{"apiVersion":"v2","name":"vault","endpoint":"unix:///run/kms.sock"}},#' pki/encryption.yaml`,
    );
    await callEtcd('deleterange');
    expect(await rehearse()).toMatchObject({
      code: 1,
      checks: { etcd: 'passed', secrets: 'warning', 'api-server': 'passed' },
    });
    expect(await readLastDrill()).toEqual(lastDrill);
  });

  it('is the only way onto the spare, because a plain recovery is refused', async () => {
    await backups.backUp(production);
    const { code, stdout, stderr } = await backups.run(
      'recover latest --ssh cp6 --drop-other-members --yes --json',
    );
    expect(stdout + stderr).toContain('recover.still-runs');
    expect(code).toBe(1);
    expect(await spare.sh('ls -A /etc/kubernetes/manifests')).toBe('');
  });
});
