import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { listClusterPrefixes } from '@etcd-kloset/kloset';
import { buildS3Policy, type S3Policy } from '@etcd-kloset/storage/s3-access';
import { describeWith, MinioServer, requireEtcd, requireMinio, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand } from '../e2e/support/command.ts';
import { installFakeSsh } from '../e2e/support/hosts/fake-ssh.ts';
import { type SingleHost, startSingleHost } from '../e2e/support/hosts/single-host.ts';
import { type IamRequest, isAllowed, toIamRequests } from '../e2e/support/iam-simulator.ts';

const folder = temporaryFolder();
const STORE = 'arn:aws:s3:::locked/prod';
const ADDRESS = 's3://locked/prod?region=eu-central-1&lock=compliance:30d&sse=aws:kms&kms-key=alias/backups';

const SCOPES = ['the whole store', 'one cluster'];
function buildAwsPolicy(scope: string, clusterId: string): S3Policy {
  const prefixes = scope === 'one cluster' ? listClusterPrefixes(clusterId) : undefined;
  return buildS3Policy(ADDRESS, { locks: true, deletes: true, scope: prefixes });
}

describe.each(SCOPES)('the AWS policy for %s', (scope) => {
  const policy = buildAwsPolicy(scope, 'id');
  const allows = (action: string, keys = {}, name = 'clusters/id/snapshots/a'): boolean =>
    isAllowed(policy, { action, resource: `${STORE}/${name}`, keys });
  const NEW_OBJECT = { 's3:if-none-match': '*' };

  it('allows deleting a version, but not hiding an object', () => {
    expect([allows('s3:DeleteObjectVersion'), allows('s3:DeleteObject')]).toEqual([true, false]);
  });

  it.each([
    'clusters/id/snapshots/a',
    'clusters/id/chunks/a',
    'clusters/id/pinned/a',
    'followed/id/a',
    'journal/id/a',
  ])('allows creating %s, but not overwriting it', (name) => {
    expect([allows('s3:PutObject', NEW_OBJECT, name), allows('s3:PutObject', {}, name)]).toEqual([
      true,
      false,
    ]);
  });

  it('allows replacing the marker of a forgotten snapshot', () => {
    expect(allows('s3:PutObject', {}, 'clusters/id/forgotten/a')).toBe(true);
  });

  it.each(['s3:PutObject', 's3:PutObjectRetention'])('limits the locks of %s', (action) => {
    const allowsDays = (days: number): boolean =>
      allows(action, { ...NEW_OBJECT, 's3:object-lock-remaining-retention-days': days });
    expect([39, 70, 71, 36_000].map(allowsDays)).toEqual([true, true, false, false]);
    expect(allows(action, { ...NEW_OBJECT, 's3:object-lock-event-hold': 'ON' })).toBe(false);
  });

  it('allows a KMS key only through S3', () => {
    const resource = 'arn:aws:kms:eu-central-1:111122223333:key/1234';
    const allowsVia = (service: string | undefined): boolean =>
      isAllowed(policy, { action: 'kms:Decrypt', resource, keys: { 'kms:ViaService': service } });
    expect(
      ['s3.eu-central-1.amazonaws.com', 'ssm.eu-central-1.amazonaws.com', undefined].map(allowsVia),
    ).toEqual([true, false, false]);
  });
});

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  "a host's recorded requests",
  ([tools, minioProgram]) => {
    let minio: MinioServer;
    let recorder: Server;
    let cp1: SingleHost;
    let clusterId: string;
    const recorded: IamRequest[] = [];

    async function startRecorder(): Promise<string> {
      recorder = createServer((incoming, response) => {
        const { method = '', url = '', headers } = incoming;
        void buffer(incoming).then(
          (body) => {
            if (headers.authorization?.includes('Credential=hosts/'))
              recorded.push(
                ...toIamRequests(
                  { method, url, headers },
                  /\?(retention|delete)/.test(url) ? String(body) : '',
                ),
              );
            request(minio.endpoint + url, { method, headers, agent: false }, (answer) =>
              answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
            )
              .on('error', () => response.destroy())
              .end(body);
          },
          () => response.destroy(),
        );
      });
      await once(recorder.listen(0, '127.0.0.1'), 'listening');
      return `http://127.0.0.1:${(recorder.address() as AddressInfo).port}`;
    }

    async function succeed(line: string, env: NodeJS.ProcessEnv): Promise<string> {
      const { code, stdout, stderr } = await runCommand(line.split(' '), env, folder);
      expect(code === 0 ? '' : `${line}: ${stdout}${stderr}`).toBe('');
      return stdout;
    }

    beforeAll(async () => {
      [minio, cp1] = await Promise.all([MinioServer.start(minioProgram), startSingleHost(folder, tools)]);
      await minio.makeBucket('locked', { objectLock: true });
      const store = `s3://locked/prod?endpoint=${await startRecorder()}`;
      const hostKeys = await minio.addUser('hosts', buildS3Policy(store, { locks: true, deletes: true }));
      writeFileSync(path.join(folder, 'hosts.json'), JSON.stringify(hostKeys), { mode: 0o600 });
      // The installation runs continuous backup, a snapshot, lock extension, retention and a check.
      const output = await succeed(
        `setup --ssh cp1 --host-root . --store ${store} --host-credentials hosts.json --keep-hourly 1 --yes`,
        { ...installFakeSsh(folder), ...minio.credentials },
      );
      clusterId = /journal\/(\w+)/.exec(output)![1]!;
      const onHost = {
        ETCD_KLOSET_HOST_CONFIG: path.join(cp1.host.root, 'etc/etcd-kloset'),
        ETCD_KLOSET_ATTACH_ROOT: cp1.host.root,
      };
      for (const unit of ['etcd-backup', 'etcd-kloset-status', 'etcd-kloset-maintenance'])
        await cp1.systemctl('start', `${unit}.service`);
      // These commands do the work for which a new store gives the units no reason.
      for (const line of ['backup', 'backup', 'forget --prune', 'check']) await succeed(line, onHost);
      await succeed(
        `locks extend --yes --store ${store}&lock=compliance:40d --key-file cp1/etc/etcd-kloset/keeper.key`,
        hostKeys,
      );
    }, 600_000);
    afterAll(async () => {
      await cp1.stop();
      recorder.close();
      await minio.stop();
    });

    it('include uploads, lock extensions and deletions', () => {
      const requests = recorded.map(
        ({ action, resource }) => `${action} ${resource.slice(STORE.length + 1).replace(clusterId, 'ID')}`,
      );
      const expected = [
        ...[
          'clusters/ID/chunks/',
          'clusters/ID/snapshots/',
          'followed/ID/',
          'journal/ID/',
          'monitoring/ID/',
          '.lock-probe-',
        ].map((name) => `s3:PutObject ${name}`),
        's3:PutObjectRetention kloset.json',
        's3:DeleteObjectVersion ',
        's3:ListBucketVersions',
      ];
      expect(expected.filter((start) => !requests.some((each) => each.startsWith(start)))).toEqual([]);
    });

    // `setup` makes this one request to learn whether the hosts already have the narrower IAM policy.
    it.each([
      ['the whole store', []],
      ['one cluster', [`s3:PutObject ${STORE}/clusters/.setup-probe/unlocked`]],
    ])('are allowed by the AWS policy for %s, except a probe that it must deny', (scope, probes) => {
      const policy = buildAwsPolicy(scope, clusterId);
      const denied = recorded.filter((each) => !isAllowed(policy, each));
      expect([...new Set(denied.map(({ action, resource }) => `${action} ${resource}`))]).toEqual(probes);
    });
  },
);
