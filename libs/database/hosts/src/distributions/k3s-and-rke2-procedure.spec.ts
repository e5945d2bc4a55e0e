import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { detectEtcdMember } from '../detect-etcd-member.ts';
import { createTestHost } from '../spec-support/test-host.ts';
import { type Handover } from './handover.ts';
import { SERVICES } from './k3s-and-rke2-layout.ts';
import { buildRancherProcedure } from './k3s-and-rke2-procedure.ts';

const folder = temporaryFolder();

describe.each([
  ['k3s', 7443],
  ['rke2', 9345],
] as const)('the printed commands for %s', (kind, joinPort) => {
  const prefix = kind.toUpperCase();
  const program = path.join(folder, kind);
  const configFile = path.join(folder, `${kind} config.yaml`);
  let procedure: Handover;
  const runStep = (title: string): string =>
    execFileSync('bash', ['-ec', procedure.commands.find((step) => step.title === title)!.command], {
      encoding: 'utf8',
    });

  beforeAll(async () => {
    writeFileSync(program, `#!/bin/sh\nprintf '%s\\n' "$${prefix}_NODE_NAME" "url=$${prefix}_URL" "$@"\n`);
    chmodSync(program, 0o755);
    using host = createTestHost({
      [`/etc/systemd/system/${SERVICES[kind]}`]: `[Service]
EnvironmentFile=-/etc/default/%N
ExecStart=${program} \\
  server '--node-ip' '10.0.0.2' --server https://old:6443 -t hunter2 -d /data \\
  --node-label "note=it's; odd" --secrets-encryption "--config=${configFile}"
`,
      [`/etc/default/${path.basename(SERVICES[kind], '.service')}`]: `${prefix}_URL=https://old:6443\r\n${prefix}_NODE_NAME='node $2'\r\n${prefix}_TOKEN=hunter2\r\nHTTPS_PROXY=http://me:hunter2@proxy\r\n`,
      [configFile]: 'https-listen-port: 7443\n',
      '/data/server/db/etcd/config': 'name: a\nlisten-peer-urls: https://10.0.0.2:2380\n',
    });
    const { member } = await detectEtcdMember(host);
    procedure = buildRancherProcedure(kind, {
      member: member!,
      snapshot: { id: 'abc', time: '2026-01-02T03:04:05Z', attachments: [] },
    });
  });

  it('reset the server with the flags and variables of its unit, but without a server URL', () => {
    expect(runStep('Restore the snapshot').trimEnd().split('\n')).toEqual([
      'node $2',
      'url=',
      'server',
      '--node-ip=10.0.0.2',
      '-d=/data',
      "--node-label=note=it's; odd",
      '--secrets-encryption=true',
      `--config=${configFile}`,
      '--server=',
      '--cluster-reset',
      `--cluster-reset-restore-path=${procedure.folder}/${procedure.file}`,
      '--etcd-s3=false',
    ]);
  });

  it('name the secrets that they leave out', () => {
    expect(JSON.stringify(procedure)).toContain(`the secrets (t, ${prefix}_TOKEN, HTTPS_PROXY)`);
    expect(JSON.stringify(procedure)).not.toContain('hunter2');
  });

  it('write the override beside the configuration, and remove it again', () => {
    const override = `${configFile}.d/zz-restored.yaml`;
    runStep('Point the other servers at the restored one');
    expect(parse(readFileSync(override, 'utf8'))).toEqual({
      server: `https://10.0.0.2:${joinPort}`,
      'token-file': '/data/server/token',
    });
    runStep('Remove the temporary configuration');
    expect(existsSync(override)).toBe(false);
  });
});
