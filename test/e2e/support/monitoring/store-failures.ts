/* The rows of the table of failures that concern a store. */
import { hash } from 'node:crypto';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { openQueue, THAWS_QUEUE } from '@etcd-kloset/jobs/internal';
import { MinioServer, requireMinio } from '@etcd-kloset/testing';
import { flipBit } from './backup-failures.ts';
import { type FailureRow } from './check-monitors.ts';
import { HOUR_MS, type Installation, type InstallationOptions, MINUTE_MS, WORKERS } from './installation.ts';

const BUCKET = 'backups';
const USER = 'kloset';
const servers = new WeakMap<Installation, MinioServer>();

/** Puts the store `main` into a bucket on MinIO. */
function onMinio(lock?: string): (site: Installation) => Promise<InstallationOptions> {
  return async (site) => {
    const minio = site.own(await MinioServer.start(await requireMinio()));
    servers.set(site, minio);
    await minio.makeBucket(BUCKET, { objectLock: lock !== undefined });
    const url = minio.url(BUCKET, 'main') + (lock === undefined ? '' : `&lock=${lock}`);
    return { places: () => ({ main: { url } }), env: await minio.addUser(USER) };
  };
}

/** Sends an XML document to the bucket as its administrator. */
function putXml(site: Installation, resource: string, xml: string): Promise<string> {
  const headers = { 'content-md5': hash('md5', xml, 'base64'), 'x-amz-bypass-governance-retention': 'true' };
  return servers.get(site)!.request('PUT', `/${BUCKET}${resource}`, xml, headers);
}

const WITH_COPY = {
  options: () => ({
    places: (folder: string) => ({ offsite: { url: path.join(folder, 'offsite'), like: 'main' } }),
  }),
  status: false,
} as const;

export const STORE_FAILURES: readonly FailureRow[] = [
  {
    title: "a host forgets a snapshot that the owner's policy keeps",
    code: 'policy.violated',
    async cause(site) {
      const key = path.join(site.folder, 'host.key');
      await site.command(['keys', 'maintenance', '--output', key]);
      await site.command(['policy', 'set', '--cluster', 'prod', '--keep-last', '9', '--yes']);
      const snapshot = await site.backUp();
      await site.backUp();
      await site.command(['forget', snapshot, '--key-file', key, '--cluster', 'prod', '--yes'], 1);
    },
    says: /a maintenance key/,
    remedy: (site) => site.command(['policy', 'reverse', '--cluster', 'prod', '--yes']),
  },
  {
    title: 'the store is down',
    code: 'store.unavailable',
    cause: ({ store }) => rename(store.folder, `${store.folder}-away`),
    remedy: ({ store }) => rename(`${store.folder}-away`, store.folder),
  },
  {
    title: 'the credentials of the store are revoked',
    code: 'store.unavailable',
    reason: 'credentials rejected',
    options: onMinio(),
    cause: (site) => servers.get(site)!.removeUser(USER),
    says: /credentials|access key/,
    remedy: (site) => servers.get(site)!.addUser(USER),
  },
  {
    title: 'the bucket reaches its quota',
    code: 'store.full',
    options: onMinio(),
    services: WORKERS,
    async cause(site) {
      await servers.get(site)!.setQuota(BUCKET, 1);
      await site.client.put('/k/0', 'second');
      await site.call('POST', '/v1/clusters/prod/backups');
    },
    status: false,
    remedy: (site) => servers.get(site)!.setQuota(BUCKET, 0),
  },
  {
    title: 'a lifecycle rule expires objects',
    code: 'store.endangered',
    options: onMinio(),
    async cause(site) {
      const rule =
        '<ID>tidy</ID><Status>Enabled</Status><Filter></Filter><Expiration><Days>30</Days></Expiration>';
      await putXml(
        site,
        '?lifecycle',
        `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`,
      );
      await site.backUp();
    },
    async remedy(site) {
      await servers.get(site)!.request('DELETE', `/${BUCKET}?lifecycle`);
      await site.backUp();
    },
  },
  {
    title: 'a delete marker hides a snapshot',
    code: 'store.tampered',
    options: onMinio('compliance:30d'),
    async cause(site) {
      await site.backUp();
      const listing = await servers.get(site)!.request('GET', `/${BUCKET}?list-type=2`);
      await servers
        .get(site)!
        .request('DELETE', `/${BUCKET}/${/<Key>([^<]*\/snapshots\/.*?)</.exec(listing)![1]!}`);
      await site.backUp();
    },
    async remedy(site) {
      await site.command(['check', '--undelete'], 1);
      await site.backUp();
    },
  },
  {
    title: 'an object lock expires in an hour',
    code: 'lock.expiring',
    options: onMinio('governance:7d'),
    async cause(site) {
      const until = `<RetainUntilDate>${new Date(Date.now() + HOUR_MS).toISOString()}</RetainUntilDate>`;
      await putXml(
        site,
        '/main/kloset.json?retention',
        `<Retention><Mode>GOVERNANCE</Mode>${until}</Retention>`,
      );
      await site.backUp();
    },
    async remedy(site) {
      await site.command(['locks', 'extend']);
      await site.backUp();
    },
  },
  {
    title: 'no storage writer serves the target of the replication',
    code: 'copy.lagging',
    ...WITH_COPY,
    async prepare(site) {
      site.configureStore({ replicateTo: ['offsite'] });
      site.configure((configuration) => (configuration.replication = { lagAfter: '1s' }));
      await site.backUp();
    },
    remedy: (site) => site.run(['storage-writer']),
  },
  {
    title: 'a corrupt chunk cannot be replicated',
    code: 'copy.failed',
    severity: 'critical',
    ...WITH_COPY,
    async prepare(site) {
      site.configureStore({ replicateTo: ['offsite'] });
      await site.backUp();
      await flipBit(site.listObjects('chunks')[0]!);
    },
    services: ['storage-writer'],
    says: 'Check and repair the store main',
    async remedy(site) {
      await flipBit(site.listObjects('chunks')[0]!);
      await site.call('POST', '/v1/snapshots/latest/copies/offsite/retry?cluster=prod');
    },
  },
  {
    title: 'no maintenance worker takes a check',
    code: 'maintenance.failed',
    async cause(site) {
      await site.call('POST', '/v1/stores/main/maintenance/check');
      await site.wait(13 * MINUTE_MS);
    },
    status: false,
    remedy: (site) => site.run(['store-keeper']),
  },
  {
    title: 'a snapshot is removed while its retrieval from cold storage is queued',
    code: 'thaw.failed',
    async cause(site) {
      const queue = openQueue(site.system.redis, THAWS_QUEUE);
      await queue.add('thaw', {
        version: 1,
        store: 'main',
        cluster: 'prod',
        folder: /[0-9a-f]{32}/.exec(site.listObjects('snapshots')[0]!)![0],
        snapshot: '20260101t000000000z-00000000',
        tier: 'standard',
        days: 1,
        requestedAt: new Date().toISOString(),
        requestedBy: 'test',
      });
      await queue.close();
    },
    status: false,
    remedy: (site) => site.jump(HOUR_MS),
  },
];
