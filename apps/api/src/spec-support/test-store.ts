import { mkdtempSync, rmSync } from 'node:fs';
import { cp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  type Cluster,
  clusterByName,
  encodeCredential,
  generateIdentity,
  issueWriterCredential,
  listSegments,
  openStore,
  writeIdentityFile,
} from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { backupCluster } from '@etcd-kloset/backup';
import { followCluster } from '@etcd-kloset/change-log';
import { type EtcdAuth } from '@etcd-kloset/etcd';
import { openStorage } from '@etcd-kloset/storage';
import { pollUntil } from '@etcd-kloset/timing';

/** A store on disk, with the owner's identity and a writer's key in files beside it. */
export interface TestStore {
  readonly url: string;
  readonly identityFile: string;
  readonly writerKeyFile: string;
  /** Backs up a cluster directly, as the CLI does. @returns the snapshot's id */
  backUp(
    cluster: string,
    endpoints: readonly string[],
    labels?: Record<string, string>,
    auth?: EtcdAuth,
  ): Promise<string>;
  /** Stores the changes since the last backup in the change log, as `follow` does. */
  follow(cluster: string, endpoints: readonly string[]): Promise<void>;
  /** Works on a cluster with the owner key. */
  asOwner(name: string, work: (cluster: Cluster) => Promise<unknown>): Promise<void>;
  remove(): void;
}

/** An empty store with the same keys. */
export async function makeStoreWithSameKeys(like: TestStore): Promise<TestStore> {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-api-'));
  const url = path.join(folder, 'store');
  for (const part of ['kloset.json', 'keys'])
    await cp(path.join(like.url, part), path.join(url, part), { recursive: true });
  const backUp = (): never => {
    throw new Error('It gets copies only.');
  };
  return {
    ...like,
    url,
    backUp,
    follow: backUp,
    asOwner: backUp,
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

/**
 * Creates a store with key files on disk.
 *
 * @param elsewhere the URL of a remote store to use instead of a local folder
 * @param cluster limits the writer key to this cluster
 */
export async function makeTestStore(elsewhere?: string, cluster?: string): Promise<TestStore> {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-api-'));
  const pathInFolder = (name: string): string => path.join(folder, name);
  const identity = await generateIdentity('x25519');
  await writeIdentityFile(pathInFolder('identity'), identity);
  const url = elsewhere ?? pathInFolder('store');
  const storage = await openStorage(url, { create: true });
  const { bundle, ring } = await newStore(storage, { recipient: identity.recipient });
  await storage.close();
  const credential = encodeCredential(issueWriterCredential(bundle, cluster));
  await writeFile(pathInFolder('writer'), credential, { mode: 0o600 });
  return {
    url,
    identityFile: pathInFolder('identity'),
    writerKeyFile: pathInFolder('writer'),
    async backUp(cluster, endpoints, labels = { by: 'test' }, auth) {
      const opened = await openStorage(url);
      const { id } = await backupCluster({
        store: await openStore(opened),
        ring,
        cluster,
        connection: { endpoints, auth },
        labels,
      });
      await opened.close();
      return id;
    },
    async asOwner(name, work) {
      const opened = await openStorage(url);
      await work(clusterByName(await openStore(opened), ring, name));
      await opened.close();
    },
    async follow(name, endpoints) {
      const opened = await openStorage(url);
      const cluster = clusterByName(await openStore(opened), ring, name);
      const earlierSegments = await listSegments(cluster);
      const stop = new AbortController();
      const following = followCluster({
        connection: { endpoints },
        everyMs: 50,
        signal: stop.signal,
        withStoredCluster: (work) => work(cluster),
        takeFullSnapshot: () => Promise.reject(new Error('It was not backed up.')),
      });
      await pollUntil(
        async () =>
          (await Promise.race([listSegments(cluster), following]))?.length !== earlierSegments.length,
        {
          intervalMs: 50,
        },
      );
      stop.abort();
      await following;
      await opened.close();
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
