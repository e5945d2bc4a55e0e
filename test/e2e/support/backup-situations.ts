/* The verdict that every interface must give on a backup. `backup-verdict.e2e-spec.ts` runs this table. */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type EtcdCluster, type EtcdMember } from '@etcd-kloset/testing';

interface Stage {
  readonly etcd: EtcdCluster;
  /** Stores an earlier snapshot, which does not count as the scheduled one of this hour. */
  readonly backUp: () => Promise<unknown>;
  readonly confirm: () => Promise<void>;
}

export interface Situation {
  readonly title: string;
  /** The cluster's name in the store. */
  readonly cluster: string;
  readonly members: 1 | 3;
  readonly proof?: 'none';
  /** Continues from the state in which the previous situation has left the etcd of this size. */
  readonly arrange?: (stage: Stage) => Promise<unknown>;
  /** The code of the failure. The snapshot is stored in every situation. */
  readonly failure?: 'backup.not-proven' | 'backup.mismatch' | 'backup.after-data-loss';
  /** The one critical problem that `status` reports. */
  readonly problem?: string;
  /** A text in the messages of the command line. */
  readonly says?: string;
}

export const KEY = '/key';
export const VALUE = 'what every member was told to keep';

let corruptMember: EtcdMember;

export const SITUATIONS: readonly Situation[] = [
  {
    title: 'a single member',
    cluster: 'single',
    members: 1,
    arrange: async ({ etcd }) => (await etcd.createClient()).put(KEY, VALUE),
  },
  {
    title: 'a wiped etcd',
    cluster: 'wiped',
    members: 1,
    async arrange({ etcd, backUp }) {
      await backUp();
      const member = etcd.members[0]!;
      await member.kill();
      await member.removeData();
      await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
    },
    failure: 'backup.after-data-loss',
    problem: 'etcd.data-lost',
  },
  {
    title: 'a wiped etcd after a confirmation',
    cluster: 'wiped',
    members: 1,
    arrange: ({ confirm }) => confirm(),
  },
  {
    title: 'a corrupt member that is read first',
    cluster: 'outvoted',
    members: 3,
    async arrange({ etcd }) {
      await (await etcd.createClient()).put(KEY, VALUE);
      // A linearizable read through a member waits until it has applied the write.
      for (const index of etcd.members.keys()) await (await etcd.createClient(index)).range(KEY);
      const index = (await etcd.waitForLeaderIndex()) === 0 ? 1 : 0;
      corruptMember = etcd.members[index]!;
      await falsifyValue(corruptMember);
      // A backup prefers the follower with the smallest database.
      await etcd.etcdctl(['defrag'], { member: index });
    },
    problem: 'etcd.corrupt',
    says: 'is outvoted',
  },
  {
    title: 'members that disagree without a majority',
    cluster: 'split',
    members: 3,
    async arrange({ etcd }) {
      await etcd.members.find((member) => member !== corruptMember)!.stop();
      await corruptMember.waitUntil('healthy');
    },
    failure: 'backup.mismatch',
    problem: 'etcd.corrupt',
  },
  {
    title: 'one member that is down',
    cluster: 'degraded',
    members: 3,
    async arrange({ etcd }) {
      await etcd.members.find(({ running }) => !running)!.start();
      await corruptMember.stop();
      for (const member of etcd.members.filter(({ running }) => running)) await member.waitUntil('healthy');
    },
  },
  {
    title: 'a member that is cut off',
    cluster: 'cut-off',
    members: 3,
    async arrange({ etcd, backUp }) {
      await backUp();
      await etcd.members.find(({ running }) => running)!.kill();
    },
    failure: 'backup.not-proven',
    problem: 'backup.unverified',
  },
  { title: 'a member that is cut off, with proof: none', cluster: 'waived', members: 3, proof: 'none' },
];

/** Overwrites the value in the member's database file. bbolt has no checksum that would detect this. */
async function falsifyValue(member: EtcdMember): Promise<void> {
  await member.stop();
  const file = path.join(member.dataDir, 'member', 'snap', 'db');
  await writeFile(file, (await readFile(file, 'latin1')).replaceAll(VALUE, VALUE.toUpperCase()), 'latin1');
  await member.start();
}
