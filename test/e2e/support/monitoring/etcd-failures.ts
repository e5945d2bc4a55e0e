/* The rows of the table of failures that begin in etcd. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { EtcdCluster, run } from '@etcd-kloset/testing';
import { type FailureRow } from './check-monitors.ts';
import { formatProblemTitle, PROBLEM_KINDS } from '@etcd-kloset/health';
import { HostUnits } from './host-units.ts';
import { HOUR_MS, type Installation, MINUTE_MS, WORKERS } from './installation.ts';

export const FOLLOWING = {
  prepare: (site: Installation) => site.configureCluster({ follow: '10s' }),
  services: [...WORKERS, 'follower'],
} as const;

const SMALL_QUOTA = { etcd: { flags: ['--quota-backend-bytes=4000000', '--backend-batch-limit=1'] } };

/** Overwrites a key in the database file of a member that is not the leader. bbolt has no checksum that would detect this. */
export async function falsifyMember({ etcd }: Installation): Promise<() => Promise<void>> {
  const index = (await etcd.waitForLeaderIndex()) === 0 ? 1 : 0;
  const replace = async (from: string, to: string): Promise<void> => {
    const member = etcd.members[index]!;
    const file = path.join(member.dataDir, 'member/snap/db');
    await member.stop();
    await writeFile(file, (await readFile(file, 'latin1')).replaceAll(from, to), 'latin1');
    await member.start();
  };
  await (await etcd.createClient(index)).range('/k/0');
  await replace('/k/17', '/k/#7');
  return () => replace('/k/#7', '/k/17');
}

/** It writes only a few keys, so that deleting them again is no mass deletion. */
async function fillDatabase({ client }: Installation, bytes: number): Promise<void> {
  for (let index = 0; (await client.status()).dbSize < bytes; index++)
    await client.put(`/logs/${index % 10}`, 'x'.repeat(20_000));
}

async function freeSpace(site: Installation): Promise<void> {
  await site.client.compact((await site.client.delete('/logs/', '/logs0')).revision, true);
  await site.client.defragment();
  await site.etcd.etcdctl(['alarm', 'disarm']);
  await site.backUp();
}

const repairs = new WeakMap<Installation, () => Promise<void>>();

async function issueCertificate({ etcd }: Installation, file: string, days: number): Promise<void> {
  const { ca } = etcd.certificates!;
  const request = `${file}.csr`;
  const issuer = ['-CA', ca, '-CAkey', ca.replace(/crt$/, 'key')];
  await run('openssl', [
    'req',
    '-new',
    '-key',
    etcd.clientCertificate!.key,
    '-subj',
    '/CN=root',
    '-out',
    request,
  ]);
  await run('openssl', ['x509', '-req', '-in', request, '-days', `${days}`, '-out', file, ...issuer]);
}

/** Backs up with a new client certificate that is valid for so many days. */
async function backUpWithCertificate(site: Installation, days: number): Promise<void> {
  const { ca } = site.etcd.certificates!;
  const { key } = site.etcd.clientCertificate!;
  const cert = path.join(site.folder, 'client.crt');
  await issueCertificate(site, cert, days);
  await site.backUp('--cacert', ca, '--cert', cert, '--key', key);
}

async function putSettings({ client }: Installation): Promise<void> {
  for (let index = 0; index < 40; index++) await client.put(`/settings/${index}`, 'x');
}

type HostStep = (site: Installation, units: HostUnits) => unknown;

/** A failure that only the hosts' status units can see. All hosts together must report it once, before any backup has failed. */
function seenByHosts(
  row: Omit<FailureRow, 'code' | 'cause' | 'remedy'> & Partial<Pick<FailureRow, 'code'>>,
  cause: HostStep,
  remedy: HostStep = (_, units) => units.setOnAll({}),
): FailureRow {
  const { code = 'backup.blocked', severity = PROBLEM_KINDS[code].severity } = row;
  const title = formatProblemTitle({ ...row, code });
  return {
    code,
    ...row,
    async cause(site) {
      const units = await HostUnits.start(site);
      await cause(site, units);
      expect(await units.monitor()).toEqual([]);
      // The first round can see an election, or a host that has not reported yet. The jump must not make that look lasting.
      // A second round can already confirm a lost quorum, though.
      if (code !== 'etcd.unavailable') expect(await units.monitor()).toEqual([]);
      await site.jump(3.5 * MINUTE_MS);
      expect(await units.monitor()).toEqual([`[${severity.toUpperCase()}] ${title}`]);
      expect(units.lastPing).toBe(severity === 'critical' ? 'fail' : 'success');
      repairs.set(site, async () => {
        await remedy(site, units);
        expect(await units.monitor()).toEqual([`[RESOLVED] ${title}`]);
      });
    },
    remedy: (site) => repairs.get(site)!(),
  };
}

const THREE_MEMBERS = () => ({ etcd: { members: 3 } });

function toTlsVariables({ etcd }: Installation, cert = etcd.clientCertificate!.cert): NodeJS.ProcessEnv {
  return {
    ETCD_KLOSET_CACERT: etcd.certificates!.ca,
    ETCD_KLOSET_CERT: cert,
    ETCD_KLOSET_KEY: etcd.clientCertificate!.key,
  };
}

export const ETCD_FAILURES: readonly FailureRow[] = [
  seenByHosts(
    {
      title: 'etcd loses its quorum between two backups',
      code: 'etcd.unavailable',
      reason: 'lost quorum',
      options: THREE_MEMBERS,
      says: /These members do not answer: .*etcd-kloset recover --store \S+ --cluster prod/s,
    },
    ({ etcd }) => Promise.all(etcd.members.slice(1).map((member) => member.stop())),
    ({ etcd }) => Promise.all(etcd.members.slice(1).map((member) => member.start())),
  ),
  {
    title: 'two members of a cluster of the services hang between two backups',
    code: 'etcd.unavailable',
    reason: 'lost quorum',
    options: THREE_MEMBERS,
    async prepare(site) {
      await site.backUp();
      const hour = (new Date().getUTCHours() + 12) % 24;
      site.configureCluster({ schedule: { cron: `0 ${hour} * * *` }, rpo: '3d' });
    },
    cause: ({ etcd }) => etcd.members.slice(1).map((member) => member.pause()),
    says: /These members do not answer: .*etcd-kloset recover --store \S+ --cluster prod/s,
    remedy: ({ etcd }) => etcd.members.slice(1).map((member) => member.resume()),
  },
  seenByHosts(
    {
      title: 'one of three hosts has no spool folder',
      options: THREE_MEMBERS,
      severity: 'warning',
      status: { severity: 'warning' },
      reason: 'unusable spool folder',
      says: 'spool',
    },
    ({ folder }, units) =>
      (units.variables[units.names[1]!] = { ETCD_KLOSET_SPOOL_DIR: path.join(folder, 'absent') }),
  ),
  seenByHosts(
    {
      title: 'one of three members stops',
      code: 'etcd.member-down',
      options: THREE_MEMBERS,
      says: 'does not answer',
    },
    async ({ etcd }, units) => {
      await units.monitor();
      await etcd.members[2]!.stop();
    },
    ({ etcd }) => etcd.members[2]!.start(),
  ),
  seenByHosts(
    {
      title: 'a member has no installation',
      code: 'host.not-installed',
      options: THREE_MEMBERS,
      says: 'setup --join',
    },
    (_, units) => units.names.pop(),
    ({ etcd }, units) => units.names.push(etcd.members[2]!.name),
  ),
  seenByHosts(
    {
      title: 'a host leaves the cluster',
      code: 'host.departed',
      options: THREE_MEMBERS,
      says: 'sudo /opt/etcd-kloset/etcd-kloset setup --remove',
    },
    async (_, units) => {
      await units.monitor();
      await units.removeMember(units.names[2]!);
    },
    (_, units) => units.run(units.names.pop()!, ['run-unit', 'leave']),
  ),
  seenByHosts(
    { title: 'an attached file disappears', reason: 'unreadable attachment', says: 'absent.yaml' },
    ({ folder }, units) => units.setOnAll({ ETCD_KLOSET_ATTACH: path.join(folder, 'absent.yaml') }),
  ),
  ...(['expired', 'missing'] as const).map((state) =>
    seenByHosts(
      {
        title: `the host's client certificate is ${state}`,
        options: () => ({ etcd: { tls: 'mutual' } }),
        prepare: (site) => backUpWithCertificate(site, 30),
        reason: state === 'expired' ? 'no TLS connection to etcd' : 'unusable certificate or key for etcd',
        says: state === 'expired' ? 'expired' : 'host.crt',
      },
      async (site, units) => {
        const cert = path.join(site.folder, 'host.crt');
        if (state === 'expired') await issueCertificate(site, cert, 0);
        units.setOnAll(toTlsVariables(site, cert));
      },
      (site, units) => units.setOnAll(toTlsVariables(site)),
    ),
  ),
  {
    title: 'etcd raises NOSPACE between two backups',
    code: 'etcd.alarm',
    reason: 'NOSPACE',
    options: () => SMALL_QUOTA,
    async cause(site) {
      const units = await HostUnits.start(site);
      await expect(fillDatabase(site, 5_000_000)).rejects.toThrow('database space exceeded');
      expect(await units.monitor()).toEqual(['[CRITICAL] etcd alarm: NOSPACE']);
      repairs.set(site, async () => {
        await site.etcd.etcdctl(['alarm', 'disarm']);
        expect(await units.monitor()).toEqual(['[RESOLVED] etcd alarm: NOSPACE']);
      });
    },
    says: 'NOSPACE',
    remedy: (site) => repairs.get(site)!(),
  },
  {
    title: 'etcd starts without its data',
    code: 'etcd.data-lost',
    ...FOLLOWING,
    async cause({ etcd }) {
      const [member] = etcd.members;
      await member!.stop();
      await member!.removeData();
      await member!.start();
    },
    says: /etcd-kloset recover \S+ --store \S+ --cluster prod --time now/,
    remedy: (site) => site.confirmWithApi(),
    followUps: [
      { code: 'backup.predates-cluster', remedy: (site) => site.call('POST', '/v1/clusters/prod/backups') },
      // The API has only a writer key, whose confirmation releases nothing.
      { code: 'retention.held', remedy: (site) => site.confirmWithCommand() },
    ],
  },
  {
    title: 'another etcd is backed up under the name',
    code: 'name.ambiguous',
    async cause(site) {
      site.etcd = site.own(await EtcdCluster.start());
      await site.etcd.etcdctl(['put', '/other', 'data']);
      await site.command(['backup', ...site.source], 3);
    },
    remedy: (site) => site.confirmWithCommand(),
    followUps: [{ code: 'backup.predates-cluster', remedy: (site) => site.backUp() }],
  },
  {
    title: "a small namespace is deleted under a tenant's prefix, after leases have expired",
    code: 'etcd.mass-deletion',
    ...FOLLOWING,
    async cause(site) {
      const { client } = site;
      const namespace = 'k8s\0\n\x0f\n\x02v1\x12\x09Namespace';
      const keys = [
        'namespaces/shop',
        'services/specs/shop/web',
        'services/endpoints/shop/web',
        'pods/shop/web',
      ];
      for (const key of keys) await client.put(`/tenant-a/${key}`, namespace);
      const leases = await Promise.all(Array.from({ length: 25 }, () => client.grantLease(2)));
      for (const lease of leases) await client.put(`/sessions/${lease}`, 'x', lease);
      await site.until(
        'the leases expire',
        async () => (await client.range('/sessions/', { rangeEnd: '/sessions0' })).count === 0,
      );
      await client.put('/tenant-a/namespaces/shop', `${namespace}\n\vTerminating`);
      await client.txn(keys.map((key) => ({ delete: `/tenant-a/${key}` })));
    },
    says: /The namespace shop was deleted after revision \d+\..*etcd-kloset revert .*deletion\/.*\/confirmations with .*recover latest/s,
    remedy: (site) => site.confirmWithApi(),
  },
  {
    title: 'most keys of a small cluster are deleted, and then restored',
    code: 'etcd.mass-deletion',
    ...FOLLOWING,
    async prepare(site) {
      await putSettings(site);
      FOLLOWING.prepare(site);
    },
    cause: ({ etcd }) => etcd.etcdctl(['del', '--prefix', '/settings/']),
    says: /most of its keys\. 40 keys under \/settings\/ were deleted.*write-back latest \/settings\/ --revision/s,
    remedy: (site) => site.writeBackDeletedKeys('/settings/'),
  },
  {
    title: 'a member is corrupt',
    code: 'etcd.corrupt',
    options: () => ({ etcd: { members: 3 } }),
    async cause(site) {
      repairs.set(site, await falsifyMember(site));
      await site.backUp();
    },
    async remedy(site) {
      await repairs.get(site)!();
      await site.backUp();
    },
  },
  {
    title: 'etcd raises NOSPACE',
    code: 'etcd.alarm',
    reason: 'NOSPACE',
    options: () => SMALL_QUOTA,
    async cause(site) {
      await expect(fillDatabase(site, 5_000_000)).rejects.toThrow('database space exceeded');
      await site.backUp();
    },
    says: 'NOSPACE',
    remedy: freeSpace,
  },
  {
    title: 'etcd raises CORRUPT',
    code: 'etcd.alarm',
    reason: 'CORRUPT',
    async cause(site) {
      const { memberId } = await site.client.status();
      const body = JSON.stringify({ action: 'ACTIVATE', memberID: String(memberId), alarm: 'CORRUPT' });
      await fetch(`${site.etcd.endpoints[0]!}/v3/maintenance/alarm`, { method: 'POST', body });
      await site.startCommand(['backup', ...site.source]).result;
    },
    says: 'CORRUPT',
    async remedy(site) {
      await site.etcd.etcdctl(['alarm', 'disarm']);
      await site.backUp();
    },
  },
  {
    title: 'the database nears its quota',
    code: 'etcd.near-quota',
    options: () => SMALL_QUOTA,
    async cause(site) {
      await fillDatabase(site, 3_300_000);
      await site.backUp();
    },
    says: 'The largest prefixes are /logs/',
    remedy: freeSpace,
  },
  {
    title: 'an application writes keys of the v2 API',
    code: 'etcd.v2-keys',
    options: () => ({ etcd: { version: '3.5', flags: ['--enable-v2'] } }),
    async cause(site) {
      await fetch(`${site.etcd.endpoints[0]!}/v2/keys/config?value=1`, { method: 'PUT' });
      await site.backUp();
    },
    async remedy(site) {
      await fetch(`${site.etcd.endpoints[0]!}/v2/keys/config`, { method: 'DELETE' });
      await site.backUp();
    },
  },
  {
    title: 'the client certificate expires tomorrow',
    code: 'certificate.expiring',
    options: () => ({ etcd: { tls: 'mutual' } }),
    prepare: (site) => backUpWithCertificate(site, 30),
    cause: (site) => backUpWithCertificate(site, 1),
    remedy: (site) => backUpWithCertificate(site, 30),
  },
  {
    title: 'no backup has the host files of a kubeadm cluster',
    code: 'host-files.missing',
    async cause(site) {
      // A single member never connects to its own peer URL.
      const { memberId } = await site.client.status();
      await site.etcd.etcdctl([
        'member',
        'update',
        memberId.toString(16),
        '--peer-urls=https://127.0.0.1:2380',
      ]);
      await site.client.put('/registry/namespaces/default', 'x');
      await site.backUp();
    },
    async remedy(site) {
      const root = path.join(site.folder, 'host');
      await mkdir(path.join(root, 'etc/kubernetes/pki'), { recursive: true });
      await writeFile(path.join(root, 'etc/kubernetes/pki/ca.key'), 'key');
      await site.backUp('--attach-preset', 'kubeadm', '--attach-root', root);
    },
  },
  {
    title: 'no backup has the key of encrypted Secrets',
    code: 'encryption-key.missing',
    async cause(site) {
      await site.client.put('/registry/namespaces/default', 'x');
      await site.client.put('/registry/secrets/default/db', 'k8s:enc:aescbc:v1:key1:ciphertext');
      await site.backUp();
    },
    remedy: (site) => site.command(['confirm', 'encryption-keys/external', '--cluster', 'prod', '--yes']),
  },
  {
    title: 'etcd is down during a backup',
    code: 'backup.failed',
    reason: 'etcd does not answer',
    services: WORKERS,
    async cause(site) {
      await site.etcd.members[0]!.stop();
      await site.call('POST', '/v1/clusters/prod/backups');
      await site.wait(HOUR_MS / 4);
    },
    status: false,
    async remedy(site) {
      await site.etcd.members[0]!.start();
      await site.call('POST', '/v1/clusters/prod/backups');
    },
  },
];
