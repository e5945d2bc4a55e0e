/* The API over the store of a `RevertBed`. It gets the requests that the console makes for the button "Restore all". */
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { type BurstDocument } from '@etcd-kloset/revert';
import { runJson } from '../../e2e/support/command.ts';
import { clientOf } from '../../e2e/support/services/api-calls.ts';
import { TestSystem } from '../../e2e/support/services/test-system.ts';
import { type RevertBed } from './revert-bed.ts';

export async function startApi({ folder }: RevertBed, redisServer: string): Promise<TestSystem> {
  const [url, identityFile, writerKeyFile] = ['store', 'owner.key', 'writer.key'].map((name) =>
    path.join(folder, name),
  ) as [string, string, string];
  await runJson(['keys', 'writer', '--store', url, '--key-file', identityFile, '--output', writerKeyFile]);
  const system = await TestSystem.start({
    redisServer,
    stores: ['main'],
    places: {
      main: { url: path.join(folder, 'unused'), configuration: { url, identityFile, writerKeyFile } },
    },
    roles: ['admin', 'reader'],
  });
  await system.run('api');
  return system;
}

/** Checks that the list of changes and the console's manifest have the objects that a command of `revert` restores. */
export async function expectSameObjects(
  bed: RevertBed,
  system: TestSystem,
  command: readonly string[],
): Promise<void> {
  const plan = JSON.parse((await bed.run(...command, '--dry-run', '--json')).stdout) as {
    objects: { object: string; change: string }[];
  };
  const planned = plan.objects.flatMap(({ object, change }) => (change === 'deleted' ? object : [])).sort();
  const api = clientOf(system);
  const params = { path: { cluster: bed.clusterName } };
  const incident = command[1]!.startsWith('deletion/') ? command[1] : undefined;
  const query = { store: 'main', incident, recreated: true };
  const { items, incidents } = await bodyOf(
    api.GET('/v1/clusters/{cluster}/deleted', { params: { ...params, query } }),
  );
  let index = 0;
  if (incident === undefined) {
    const { bursts } = JSON.parse((await bed.run('revert', '--json')).stdout) as { bursts: BurstDocument[] };
    const burst = bursts.find(
      ({ from, to, scope }) => `${from}..${to}` === command[1] && command.includes(scope),
    )!;
    const lost = burst.changes.filter(({ change }) => change === 'deleted' || change === 'replaced');
    expect(lost.map(({ object }) => object).sort()).toEqual(planned);
    index = incidents.findIndex(({ time, summary }) => time === burst.time && summary === burst.summary);
  }
  const sources = Array.from(
    Map.groupBy(
      items.filter((item) => item.incident === index),
      ({ snapshot, revision }) => `${snapshot} ${revision!}`,
    ).values(),
    (group) => ({
      snapshot: group[0]!.snapshot,
      revision: group[0]!.revision!,
      lost: true,
      keys: group.map(({ key }) => key!),
    }),
  );
  const { included = [], leftOut = [] } =
    sources.length === 0
      ? {}
      : await bodyOf(
          api.POST('/v1/clusters/{cluster}/manifests', { params, body: { store: 'main', sources } }),
        );
  // This API key may not read Secrets, so the manifest only names them.
  const names = [...included, ...leftOut.filter(({ reason }) => reason === 'secret')].map(
    ({ resource, group = '', namespace, name }) =>
      `${resource!}${group.includes('.') ? `.${group}` : ''} ${[namespace ?? [], name].flat().join('/')}`,
  );
  expect(names.sort()).toEqual(planned);
}
