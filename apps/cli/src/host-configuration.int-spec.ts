import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);

await describeWith(requireEtcd(), 'a configured host', () => {
  let program: Program;
  let cluster: EtcdCluster;
  const env = { ETCD_KLOSET_HOST_CONFIG: at('config') };
  const owner = ['--store', at('a&b'), '--key-file', at('identity.txt')];

  beforeAll(async () => {
    [program, cluster] = await Promise.all([buildProgram(), EtcdCluster.start({ tls: 'mutual' })]);
    for (const name of ['config', 'host/etc/kubernetes/manifests', 'host/etc/kubernetes/pki/etcd'])
      mkdirSync(at(name), { recursive: true });
    const { cert, key } = cluster.clientCertificate!;
    for (const [name, file] of Object.entries({
      'ca.crt': cluster.certificates!.ca,
      'server.crt': cert,
      'server.key': key,
    }))
      copyFileSync(file, at(`host/etc/kubernetes/pki/etcd/${name}`));
    const pki = '/etc/kubernetes/pki/etcd';
    const command = [
      'etcd',
      `--listen-client-urls=https://${cluster.endpoints[0]!.replace(/^https:\/\//, '')}`,
      `--trusted-ca-file=${pki}/ca.crt`,
      `--cert-file=${pki}/server.crt`,
      `--key-file=${pki}/server.key`,
    ];
    const spec = {
      containers: [
        { name: 'etcd', image: 'etcd:3.5.16', command, volumeMounts: [{ name: 'pki', mountPath: pki }] },
      ],
      volumes: [{ name: 'pki', hostPath: { path: pki } }],
    };
    writeFileSync(
      at('host/etc/kubernetes/manifests/etcd.yaml'),
      JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'etcd' }, spec }),
    );
    await program.runAndParseJson(['init', at('a&b'), '--generate-identity', at('identity.txt')]);
    await program.runAndParseJson([
      'keys',
      'writer',
      ...owner,
      '--cluster',
      'prod',
      '--output',
      at('config/writer.key'),
    ]);
    writeFileSync(
      at('config/backup.env'),
      `ETCD_KLOSET_STORE=${at('a&b')}\nETCD_KLOSET_ATTACH_PRESET=kubeadm\nETCD_KLOSET_ATTACH_ROOT=${at('host')}\nETCD_KLOSET_MAX_AGE=2h\n`,
    );
  });
  afterAll(async () => {
    await cluster.stop();
    program.removeTemporaryBuild();
  });

  it('backs up and reports its status without options, with the connection that the preset supplies', async () => {
    expect(await program.runAndParseJson(['backup'], { env })).toMatchObject({
      cluster: 'prod',
      proof: 'proven',
    });
    expect(await program.runAndParseJson(['status'], { env })).toMatchObject({
      ok: true,
      maxAgeSeconds: 7200,
    });
  });

  it('ignores its configuration in a command that names a store', async () => {
    expect(await program.runAndParseJson(['status', ...owner], { env })).toMatchObject({
      maxAgeSeconds: null,
    });
    const { stderr } = await program.run(['status'], { env: { ...env, ETCD_KLOSET_STORE: at('a&b') } });
    expect(stderr).toContain('No key was given');
  });

  it.each([
    ['a command', { ETCD_KLOSET_HOST_CONFIG: at('edited') }],
    [
      'a unit of the archive',
      {
        ETCD_KLOSET_STORE: at('a&b'),
        ETCD_KLOSET_MAX_AGE: '2h',
        ETCD_KLOSET_UNIT_ENV_FILE: at('edited/backup.env'),
      },
    ],
  ])('applies `export` lines in %s, and names the lines without an effect', async (_, variables) => {
    const lines = [
      `ETCD_KLOSET_STORE=${at('a&b')}`,
      'ETCD_KLOSET_MAX_AGE=2h',
      'export ETCD_KLOSET_MAX_AGE=3h',
      'ETCD_KLOSET_MAXLAG=5m',
      'WARN_AGE=1h',
      'ETCD_KLOSET_LABEL: secret',
      'VAULT_ADDR=vault',
      '# A comment',
    ];
    mkdirSync(at('edited'), { recursive: true });
    writeFileSync(at('edited/backup.env'), lines.join('\r\n'));
    const { stdout, stderr } = await program.run(
      ['status', '--json', '--key-file', at('config/writer.key')],
      { env: variables },
    );
    expect(JSON.parse(stdout)).toMatchObject({ maxAgeSeconds: 10_800 });
    expect(stderr.match(/(?<=backup\.env: )[^"\n]*/g)).toEqual([
      'ETCD_KLOSET_MAXLAG is not a setting, and has no effect; did you mean ETCD_KLOSET_MAX_LAG?',
      'WARN_AGE is not a setting, and has no effect; did you mean ETCD_KLOSET_WARN_AGE?',
      'line 6 is not of the form NAME=VALUE, and has no effect',
    ]);
  });

  it('takes several keys from a command, and suggests no file in their place', async () => {
    const keyCommand = `cat ${at('config/writer.key')} ${at('identity.txt')}`;
    const words = ['restore', 'latest', '--output', at('restored.db'), '--key-command', keyCommand];
    const { code, stdout, stderr } = await program.run(words, { env });
    expect([code, stderr]).toEqual([0, expect.any(String)]);
    expect(stdout + stderr).not.toContain('<(--key-command)');
  });

  it.each([
    ['echo partial; exit 3', 'exited with code 3'],
    ['true', 'printed no key'],
  ])('fails if the key command is `%s`, unless the command line has a key', async (command, message) => {
    const options = { env: { ...env, ETCD_KLOSET_KEY_COMMAND: command } };
    expect(await program.run(['status'], options)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(message) as string,
    });
    expect(await program.run(['status', '--key-file', at('identity.txt')], options)).toMatchObject({
      code: 0,
    });
  });
});
