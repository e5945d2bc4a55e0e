import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { buildInspectCommands } from '@etcd-kloset/inspect';
import {
  RECOVERED_DISTRIBUTIONS,
  formatRecoverySheet,
  listRecoveryProcedures,
  type StoreDescription,
} from '@etcd-kloset/restore';
import { findInvalidCommands } from './testing/printed-commands.ts';

/** The store that the manual's examples use. */
const store: StoreDescription = {
  address: 's3://etcd-backups/prod?region=eu-central-1',
  id: '0123456789abcdef0123456789abcdef',
  kind: 's3',
  hasIdentity: true,
};
const member = (name: string, at: number) => ({
  id: String(at),
  name,
  learner: false,
  peerUrls: [`https://10.0.0.${at}:2380`],
});
const summary = {
  id: '20261124t193145123z-9f86d081',
  cluster: 'prod',
  time: '2026-11-24T19:31:45.123Z',
  etcd: { memberId: '2', members: [member('b', 3), member('a', 2)], alarms: [] },
  attachments: [],
} as unknown as SnapshotSummary;

const ways = await Promise.all(
  RECOVERED_DISTRIBUTIONS.map(async (distribution) => ({
    distribution,
    ...(await listRecoveryProcedures(summary, store, { distribution, file: 'prod.db', bumpRevision: 0 })),
  })),
);
const splitLines = (commands: readonly string[]): string[] =>
  commands.flatMap((command) => command.split('\n'));

describe('the commands that the API suggests', () => {
  const look = buildInspectCommands(summary, store, {
    key: Buffer.from("-a/it's\n"),
    prefix: Buffer.from('/registry/'),
    namespace: 'shop',
    revision: 7,
    before: { id: summary.id, revision: 3 },
  });
  const all = [
    ...ways.flatMap(({ ways }) => ways.flatMap(({ steps }) => steps.map(({ command }) => command))),
    ...Object.values(look),
    ...[true, false].map((hasIdentity) =>
      formatRecoverySheet({ ...store, hasIdentity }, "it's prod").replaceAll(/^ +/gm, ''),
    ),
  ];
  const own = [...new Set(splitLines(all).filter((line) => line.startsWith('etcd-kloset ')))];

  it.each(own)('are accepted by the CLI: %s', async (line) => {
    expect(own.length).toBeGreaterThan(10);
    expect(await findInvalidCommands(line, { isComplete: true })).toEqual([]);
  });

  it.each(ways.filter(({ distribution }) => distribution !== 'etcd' && distribution !== 'kubeadm'))(
    'have the restore commands of $distribution as its manual page does, in the same order',
    ({ distribution, ways }) => {
      const page = readFileSync(
        path.resolve(import.meta.dirname, `../../../docs/kubernetes/${distribution}.md`),
        'utf8',
      );
      const [, end] = page.split('## Recover from a lost quorum');
      const onPage = [...end!.matchAll(/```sh\n([\s\S]*?)```/g)].flatMap(([, block]) =>
        block!
          .split('\n')
          .map((line) => line.replace(/\s+# .*$/, ''))
          .filter((line) => line !== '' && !line.startsWith('etcd-kloset ')),
      );
      const suggestedCommands = splitLines(ways[1]!.steps.map(({ command }) => command)).map(toManualForm);
      expect(onPage.length).toBeGreaterThan(1);
      // The page describes some steps in prose, such as stopping a service.
      expect([...new Set(suggestedCommands.filter((line) => onPage.includes(line)))]).toEqual([
        ...new Set(onPage),
      ]);
    },
  );
});

/** Replaces concrete ids and paths with the placeholders of the manual. */
function toManualForm(line: string): string {
  return line
    .replace(/(?<=restore-path=)\S+|(?<=recover-from=\.\/)\S+/, 'FILE')
    .replace(summary.id, 'ID')
    .replace(/(?<=server: https:\/\/)10\.0\.0\.2/, 'RESTORED');
}
