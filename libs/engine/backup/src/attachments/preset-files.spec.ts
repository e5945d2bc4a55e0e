import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { restoreHostFiles } from '@etcd-kloset/restore';
import { type AttachPreset, isPresetLocation } from '@etcd-kloset/hosts';
import { readPresetFiles } from './preset-files.ts';
import { readAttachedFiles } from './read-attachments.ts';

let root: string;
beforeEach(() => (root = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-preset-'))));
afterEach(() => rmSync(root, { recursive: true, force: true }));

function put(name: string, content = name, mode = 0o644): void {
  const file = path.join(root, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content);
  chmodSync(file, mode);
}
function putAll(names: readonly string[]): void {
  names.forEach((name) => put(name));
}
const attachedNames = async (preset: AttachPreset): Promise<string[]> =>
  (await readPresetFiles(preset, root)).files.map(({ name }) => name);

const API_SERVER = 'etc/kubernetes/manifests/kube-apiserver.yaml';
const apiServer = (hostPath: string): string => `
apiVersion: v1
kind: Pod
spec:
  containers:
    - name: kube-apiserver
      command:
        - kube-apiserver
        - --audit-log-path=/var/log/audit.log
        - --client-ca-file=/etc/kubernetes/pki/ca.crt
        - --encryption-provider-config=/enc/config.yaml
      volumeMounts:
        - { name: enc, mountPath: /enc, readOnly: true }
        - { name: k8s-certs, mountPath: /etc/kubernetes/pki }
  volumes:
    - { name: enc, hostPath: { path: ${hostPath}, type: DirectoryOrCreate } }
    - { name: k8s-certs, hostPath: { path: /etc/kubernetes/pki } }
`;
const KUBEADM = [
  'etc/kubernetes/admin.conf',
  'etc/kubernetes/controller-manager.conf',
  'etc/kubernetes/kubelet.conf',
  'etc/kubernetes/manifests/etcd.yaml',
  'etc/kubernetes/pki/ca.crt',
  'etc/kubernetes/pki/etcd/ca.key',
  'etc/kubernetes/scheduler.conf',
  'var/lib/kubelet/config.yaml',
  'var/lib/kubelet/kubeadm-flags.env',
  'var/lib/kubelet/pki/kubelet-client-current.pem',
];

describe('the kubeadm preset', () => {
  it('attaches keys, manifests and configuration under their full paths, and nothing else from these folders', async () => {
    putAll(KUBEADM);
    putAll([
      'etc/kubernetes/tmp/kubeadm-backup-etcd-2026-01-01/etcd/member/snap/db',
      'var/lib/kubelet/pods/x/token',
      'var/lib/etcd/member/snap/db',
    ]);
    put('etc/kubernetes/audit-policy.yaml');
    const { files, missing } = await readPresetFiles('kubeadm', root);
    expect(files.map(({ name }) => name)).toEqual(['etc/kubernetes/audit-policy.yaml', ...KUBEADM].sort());
    expect(files.filter(({ name }) => !isPresetLocation(name))).toEqual([]);
    expect(missing).toEqual([]);
    expect(files.find(({ name }) => name.endsWith('ca.key'))).toMatchObject({ mode: 0o644, wholePath: true });
  });

  const pod = (mounts: Record<string, 'ro' | 'rw'>): string => {
    const entries = Object.entries(mounts);
    const volumeMounts = entries.map(([name, mode]) => ({ name, mountPath: name, readOnly: mode === 'ro' }));
    const volumes = entries.map(([name]) => ({ name, hostPath: { path: name } }));
    return JSON.stringify({ spec: { containers: [{ name: 'balancer', volumeMounts }], volumes } });
  };

  it('attaches all of /etc/kubernetes and the configuration that static pods mount, without logs or system files', async () => {
    const manifest = 'etc/kubernetes/manifests/balancer.yaml';
    const configuration = [
      'etc/kubernetes/admission-controls/podsecurity.yaml',
      'etc/kubernetes/known_tokens.csv',
      'etc/haproxy/haproxy.cfg',
      'etc/keepalived/check.sh',
      'srv/balancer/rules',
    ];
    const unwanted = [
      'etc/ssl/certs/a.pem',
      'var/log/balancer/out',
      'etc/hosts',
      'etc/etcd-kloset/writer.key',
    ];
    putAll([...KUBEADM, ...configuration, ...unwanted, 'etc/haproxy/other.cfg']);
    putAll(
      ['audit/audit.log', 'audit/audit.log.1', 'etcd-kloset-held-manifests/a'].map(
        (name) => `etc/kubernetes/${name}`,
      ),
    );
    put(
      manifest,
      pod({
        '/etc/haproxy/haproxy.cfg': 'ro',
        '/etc/keepalived': 'rw',
        '/srv/balancer': 'ro',
        '/': 'ro',
        ...Object.fromEntries(unwanted.map((name) => [`/${name}`, 'ro' as const])),
      }),
    );
    const { files, warnings } = await readPresetFiles('kubeadm', root);
    expect(files.map(({ name }) => name)).toEqual([...KUBEADM, ...configuration, manifest].sort());
    expect(warnings).toEqual([]);
  });

  it('names what else it leaves out of these folders, and does not fail', async () => {
    putAll([
      ...KUBEADM,
      'srv/state/db',
      'etc/kubernetes/old/member/snap/db',
      'etc/kubernetes/old/member/wal/0',
    ]);
    put('etc/kubernetes/manifests/balancer.yaml', pod({ '/srv/state': 'rw', '/etc/haproxy': 'ro' }));
    put('etc/kubernetes/backups/kloset.json');
    put('etc/kubernetes/identity.txt', 'AGE-SECRET-KEY-PQ-1QQ');
    put('etc/kubernetes/snapshot.db', 'x'.repeat(2_000_000));
    symlinkSync('/etc', path.join(root, 'etc/kubernetes/up'));
    const { files, warnings } = await readPresetFiles('kubeadm', root);
    expect(files).toHaveLength(KUBEADM.length + 1);
    expect(warnings.map((warning) => /leaves out (\S+): /.exec(warning)![1])).toEqual([
      '/etc/haproxy',
      ...['backups', 'identity.txt', 'snapshot.db', 'up', 'old/member'].map(
        (name) => `/etc/kubernetes/${name}`,
      ),
      '/srv/state',
    ]);
  });

  it('stops at its limit of files, and has the shallow ones by then', async () => {
    putAll([...KUBEADM, 'etc/kubernetes/z.yaml']);
    putAll(Array.from({ length: 520 }, (_, index) => `etc/kubernetes/a/${index}`));
    const { files, warnings } = await readPresetFiles('kubeadm', root);
    expect(files.map(({ name }) => name)).toContain('etc/kubernetes/z.yaml');
    expect(warnings).toEqual([expect.stringMatching(/ and 11 more: the folders have more than 500 files/)]);
  });

  it('attaches the EncryptionConfiguration from the path that the API server uses', async () => {
    putAll(KUBEADM);
    put(API_SERVER, apiServer('/opt/encryption'));
    put('opt/encryption/config.yaml');
    expect(await attachedNames('kubeadm')).toContain('opt/encryption/config.yaml');
    rmSync(path.join(root, 'opt'), { recursive: true });
    await expect(attachedNames('kubeadm')).rejects.toMatchObject({
      code: 'backup.bad-attachment',
      message: expect.stringContaining('opt/encryption/config.yaml') as string,
    });
  });

  it.each([
    [
      'through a shell',
      'command: [sh, -c, "exec kube-apiserver --encryption-provider-config /enc/config.yaml"]',
    ],
    [
      'by its image',
      'image: registry.k8s.io/kube-apiserver:v1.31.4\n      args: [--encryption-provider-config=/enc/config.yaml]',
    ],
  ])('looks for the API server where kubelet does, also when it is started %s', async (_, start) => {
    putAll(KUBEADM);
    put('var/lib/kubelet/config.yaml', 'staticPodPath: /srv/pods');
    put(
      'srv/pods/api.yaml',
      apiServer('/opt/encryption').replace(/command:[^]*?(?= +volumeMounts:)/, `${start}\n`),
    );
    put('opt/encryption/config.yaml');
    expect(await attachedNames('kubeadm')).toEqual(
      expect.arrayContaining(['srv/pods/api.yaml', 'opt/encryption/config.yaml']),
    );
  });

  it.each([API_SERVER, 'var/lib/kubelet/config.yaml'])('warns when %s is not valid YAML', async (file) => {
    putAll(KUBEADM);
    put(file, 'a: [');
    const { files, warnings } = await readPresetFiles('kubeadm', root);
    expect(files.map(({ name }) => name)).toEqual(expect.arrayContaining(KUBEADM));
    expect(warnings).toEqual([expect.stringContaining(`${file} is not valid YAML`)]);
  });

  it('attaches all keys of another certificatesDir, which the API server mounts writable', async () => {
    const keys = ['ca.key', 'etcd/ca.key', 'front-proxy-ca.key', 'sa.key'].map((name) => `srv/certs/${name}`);
    putAll([
      ...KUBEADM.filter((name) => !name.startsWith('etc/kubernetes/pki')),
      ...keys,
      'opt/enc/config.yaml',
    ]);
    const manifest = apiServer('/opt/enc').replace(
      /client-ca-file=(.*)ca.crt/,
      'service-account-signing-key-file=$1sa.key',
    );
    put(API_SERVER, manifest.replaceAll('/etc/kubernetes/pki', '/srv/certs'));
    const { files, missing, warnings } = await readPresetFiles('kubeadm', root);
    expect(files.map(({ name }) => name)).toEqual(expect.arrayContaining(keys));
    expect([...missing, ...warnings]).toEqual([]);
  });

  it('lists missing files, and rejects a host of another distribution', async () => {
    put('etc/kubernetes/pki/ca.crt');
    put('etc/kubernetes/admin.conf');
    const { missing } = await readPresetFiles('kubeadm', root);
    expect(missing).toEqual(
      expect.arrayContaining(['/etc/kubernetes/manifests', '/etc/kubernetes/kubelet.conf']),
    );
    expect(missing).not.toContain('/etc/kubernetes/admin.conf');
    await expect(attachedNames('k3s')).rejects.toMatchObject({
      code: 'backup.bad-attachment',
      message: expect.stringMatching(/not a control-plane host of k3s.*server\/token/) as string,
    });
  });

  it('preserves the symlink that the kubelet needs, and the content of a symlinked folder', async () => {
    putAll(KUBEADM.filter((name) => !name.includes('pki')));
    put('var/lib/kubelet/pki/kubelet-client-2025.pem');
    put('var/lib/kubelet/pki/kubelet-client-2026.pem');
    symlinkSync(
      '/var/lib/kubelet/pki/kubelet-client-2026.pem',
      path.join(root, 'var/lib/kubelet/pki/kubelet-client-current.pem'),
    );
    put('data/ssl/ca.crt');
    symlinkSync('/data/ssl', path.join(root, 'etc/kubernetes/pki'));
    symlinkSync('..', path.join(root, 'data/ssl/up'));
    const { files } = await readPresetFiles('kubeadm', root);
    expect(files.find(({ name }) => name.endsWith('current.pem'))!.linkTo).toBe('kubelet-client-2026.pem');
    expect(files.map(({ name }) => name)).toContain('etc/kubernetes/pki/ca.crt');
    expect(files.map(({ name }) => name)).not.toContain('var/lib/kubelet/pki/kubelet-client-2025.pem');

    const fresh = path.join(root, 'fresh');
    mkdirSync(fresh);
    await restoreHostFiles(files, fresh);
    expect(readFileSync(path.join(fresh, 'var/lib/kubelet/pki/kubelet-client-current.pem'), 'utf8')).toBe(
      'var/lib/kubelet/pki/kubelet-client-2026.pem',
    );
  });

  it('names a file that this user may not read, and gives advice', async () => {
    putAll(KUBEADM);
    chmodSync(root, 0o755);
    put('etc/kubernetes/pki/sa.key', '', 0o000);
    const wasRoot = process.geteuid!() === 0;
    if (wasRoot) process.seteuid!(65534);
    try {
      await expect(attachedNames('kubeadm')).rejects.toMatchObject({
        code: 'backup.bad-attachment',
        message: expect.stringMatching(/pki\/sa.key may not be read by this user/) as string,
        advice: expect.stringContaining('CAP_DAC_READ_SEARCH') as string,
      });
    } finally {
      if (wasRoot) process.seteuid!(0);
    }
  });

  it('rejects an owner identity or a store in the key folder', async () => {
    putAll(KUBEADM);
    put('etc/kubernetes/pki/me.txt', 'AGE-SECRET-KEY-PQ-1QQ');
    await expect(attachedNames('kubeadm')).rejects.toThrow(/pki\/me.txt holds an age identity/);
    put('etc/kubernetes/pki/me.txt');
    put('etc/kubernetes/pki/backups/kloset.json');
    await expect(attachedNames('kubeadm')).rejects.toThrow(/is a backup store/);
  });
});

describe('the K3s and RKE2 presets', () => {
  it.each(['k3s', 'rke2'] as const)(
    'attach the token, credentials, keys and configuration of %s',
    async (name) => {
      const server = `var/lib/rancher/${name}/server`;
      const wanted = [
        `etc/rancher/${name}/config.yaml`,
        `etc/rancher/${name}/registries.yaml`,
        'etc/rancher/node/password',
        `${server}/cred/encryption-config.json`,
        `${server}/tls/server-ca.key`,
        `${server}/token`,
      ];
      putAll(wanted);
      put(wanted[0]!, 'write-kubeconfig-mode: "0600"');
      put(`${server}/db/etcd/member/snap/db`);
      symlinkSync(`/${server}/token`, path.join(root, server, 'agent-token'));
      const { files } = await readPresetFiles(name, root);
      expect(files.map((file) => file.name)).toEqual([...wanted, `${server}/agent-token`].sort());
      expect(files.find((file) => file.name.endsWith('agent-token'))!.linkTo).toBe('token');
      expect(files.filter((file) => !isPresetLocation(file.name))).toEqual([]);
    },
  );

  const start = (program: string, flags = ''): string =>
    `[Service]\nExecStart=\nExecStart=/usr/local/bin/${program} server ${flags}\n`;
  const services = { k3s: 'k3s.service', rke2: 'rke2-server.service' };

  describe.each(['k3s', 'rke2'] as const)('find the data directory of %s when it is set', (name) => {
    const unit = `usr/local/lib/systemd/system/${services[name]}`;
    it.each<[string, Record<string, string>]>([
      ['by a flag of the unit', { [unit]: start(name, `--data-dir /data/${name}`) }],
      [
        'by a flag in a drop-in of the unit',
        {
          [unit]: start(name),
          [`etc/systemd/system/${services[name]}.d/data.conf`]: start(name, `-d /data/${name}`),
        },
      ],
      [
        'by a variable of the unit',
        {
          [unit]: `${start(name)}EnvironmentFile=-/etc/default/%N\n`,
          [`etc/default/${services[name].replace('.service', '')}`]: `${name.toUpperCase()}_DATA_DIR=/data/${name}\n`,
        },
      ],
      ['in config.yaml', { [`etc/rancher/${name}/config.yaml`]: `data-dir: /data/${name}\n` }],
      [
        'in a drop-in file of config.yaml',
        { [`etc/rancher/${name}/config.yaml.d/data.yml`]: `data-dir: /data/${name}\n` },
      ],
      [
        'in the file that --config names',
        {
          [unit]: start(name, '--config=/srv/server.yaml'),
          'srv/server.yaml': `data-dir: /data/${name}\n`,
        },
      ],
    ])('%s', async (_, files) => {
      putAll([`data/${name}/server/token`, `var/lib/rancher/${name}/server/token`]);
      for (const [file, content] of Object.entries(files)) put(file, content);
      // A new host also needs the files that set the data directory. The unit itself comes with the package.
      const reported = Object.keys(files).filter((file) => file !== unit);
      expect(await attachedNames(name)).toEqual([`data/${name}/server/token`, ...reported].sort());
    });
  });

  it('follow the configuration to another data directory and to the files of the API server', async () => {
    putAll(['data/k3s/server/token', 'opt/enc.yaml']);
    put('etc/rancher/k3s/config.yaml', 'data-dir: /data/k3s/');
    put(
      'etc/rancher/k3s/config.yaml.d/more.yaml',
      'kube-apiserver-arg: ["encryption-provider-config=/opt/enc.yaml", "profiling=false"]',
    );
    expect(await attachedNames('k3s')).toEqual(
      expect.arrayContaining(['data/k3s/server/token', 'opt/enc.yaml']),
    );
    put(
      'etc/systemd/system/k3s.service',
      start('k3s', '--kube-apiserver-arg audit-policy-file=/opt/audit.yaml --disable traefik'),
    );
    await expect(attachedNames('k3s')).rejects.toThrow(/reads .*opt\/audit.yaml, which does not exist/);
    put('opt/audit.yaml');
    expect(await attachedNames('k3s')).toEqual(expect.arrayContaining(['opt/audit.yaml', 'opt/enc.yaml']));
    // A recovery restores the first file automatically, but not the second, which could be any system file.
    expect(['data/k3s/server/token', 'opt/enc.yaml'].map(isPresetLocation)).toEqual([true, false]);
  });

  it('warn about a configuration file that is not valid YAML, and attach what the other files refer to', async () => {
    put('data/k3s/server/token');
    put('etc/rancher/k3s/config.yaml', 'data-dir: [');
    const invalid: unknown = expect.stringMatching(
      /config.yaml is not valid YAML: line 1: .* may be missing/,
    );
    const lacking: unknown = expect.stringContaining('lacks /var/lib/rancher/k3s/server/token');
    expect((await readPresetFiles('k3s', root)).warnings).toEqual([invalid, lacking]);
    put('etc/rancher/k3s/config.yaml.d/data.yaml', 'data-dir: /data/k3s');
    expect((await readPresetFiles('k3s', root)).warnings).toEqual([invalid]);
    expect(await attachedNames('k3s')).toContain('data/k3s/server/token');
  });
});

describe('the OpenShift preset', () => {
  it('attaches the newest revision of each static pod', async () => {
    const folder = 'etc/kubernetes/static-pod-resources';
    const newest = [
      'etcd-pod-3/etcd-pod.yaml',
      'kube-apiserver-pod-10/kube-apiserver-pod.yaml',
      'kube-apiserver-pod-10/secrets/encryption-config/encryption-config',
      'kube-controller-manager-pod-7/kube-controller-manager-pod.yaml',
    ].map((name) => `${folder}/${name}`);
    putAll([...newest, `${folder}/kube-apiserver-pod-9/old`, `${folder}/kube-apiserver-certs/x`]);
    const { files, missing } = await readPresetFiles('openshift', root);
    expect(files.map(({ name }) => name)).toEqual(newest);
    expect(newest.every(isPresetLocation)).toBe(true);
    expect(missing).toEqual([`/${folder}/kube-scheduler-pod-N`]);
  });
});

describe('the attachments of a snapshot', () => {
  it('can combine a preset with named files, and missing files are reported', async () => {
    put('etc/kubernetes/pki/ca.crt');
    put('notes/runbook.md');
    put('id.txt', 'AGE-SECRET-KEY-1QQ');
    const notes: string[] = [];
    const warnings: string[] = [];
    const files = await readAttachedFiles(
      {
        attach: [path.join(root, 'notes'), path.join(root, 'id.txt')],
        attachPreset: 'kubeadm',
        attachRoot: root,
      },
      { note: (sentence) => notes.push(sentence), warn: (sentence) => warnings.push(sentence) },
    );
    expect(files.map(({ name }) => name)).toEqual([
      'notes/runbook.md',
      'id.txt',
      'etc/kubernetes/pki/ca.crt',
    ]);
    expect(notes).toEqual([
      'files attached by the kubeadm preset: 1',
      expect.stringContaining('does not have /etc/kubernetes/manifests,'),
    ]);
    expect(warnings).toEqual([expect.stringContaining('id.txt holds an age identity')]);
  });
});

describe('etcd under systemd', () => {
  it.each(['systemd', 'kubeadm'] as const)(
    'has its unit, configuration and authority attached by the preset %s',
    async (preset) => {
      const authority = ['etc/ssl/etcd/ssl/ca-key.pem', 'etc/ssl/etcd/ssl/ca.pem'];
      putAll([...authority, 'etc/ssl/etcd/ssl/unused.pem', 'etc/kubernetes/pki/ca.crt']);
      put(
        'etc/systemd/system/etcd.service',
        '[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n',
      );
      put('etc/etcd.env', 'ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem\n');
      expect((await attachedNames(preset)).filter((name) => name.includes('etcd'))).toEqual([
        'etc/etcd.env',
        ...authority,
        'etc/systemd/system/etcd.service',
      ]);
    },
  );
});
