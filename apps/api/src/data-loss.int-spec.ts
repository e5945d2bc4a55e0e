import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call } from './spec-support/call.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

await describeWith(
  Promise.all([requireRedis(), requireEtcd()]),
  'after etcd has lost its data, the API',
  ([program]) => {
    /** The snapshot at revision 2, whose change log reaches revision 3, and the snapshot of the empty etcd. */
    let ids: Record<'before' | 'empty', string>;
    let timeBeforeLoss: string;

    const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
      await etcd.etcdctl(['put', 'key', 'in the snapshot']);
      const before = await store.backUp('shop', etcd.endpoints);
      await etcd.etcdctl(['put', 'key', 'in the change log']);
      await store.follow('shop', etcd.endpoints);
      timeBeforeLoss = new Date().toISOString();
      const member = etcd.members[0]!;
      await member.kill();
      await member.removeData();
      await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
      ids = { before, empty: await store.backUp('shop', etcd.endpoints) };
      return {};
    });

    const ask = (snapshot: string, query: Record<string, string> = {}) => ({
      params: { snapshot },
      query: { cluster: 'shop', ...query },
    });
    const describeRefusal = (): object => ({
      code: 'snapshot.ambiguous',
      detail: expect.stringContaining('lost its data: shop was at revision 3') as string,
      advice: expect.stringMatching(`${ids.before} .*time .?now`) as string,
    });

    // The controller plans every RestoreRun with `readRestorePlan`.
    it.each(['readRestorePlan', 'readRecovery', 'downloadSnapshot'] as const)(
      'refuses `latest` and the time `now` in %s',
      async (operation) => {
        for (const query of [{}, { time: 'now' }] as Record<string, string>[])
          expect((await call(system.api, operation, 409, ask('latest', query))).body).toMatchObject(
            describeRefusal(),
          );
      },
    );

    it('refuses the newest restore point of the cluster', async () => {
      const request = { params: { cluster: 'shop' }, query: { time: 'now' } };
      expect((await call(system.api, 'resolveRestorePoint', 409, request)).body).toMatchObject(
        describeRefusal(),
      );
    });

    it('issues no ticket for `latest`', async () => {
      const request = { params: { snapshot: 'latest' }, body: { cluster: 'shop' } };
      expect((await call(system.api, 'createTicket', 409, request)).body).toMatchObject(describeRefusal());
    });

    it('plans the last write before the loss, by the advised snapshot and by a time', async () => {
      for (const request of [ask(ids.before, { time: 'now' }), ask('latest', { time: timeBeforeLoss })]) {
        const { body } = await call(system.api, 'readRestorePlan', 200, request);
        expect(body).toMatchObject({ snapshot: ids.before, revision: 3 });
      }
    });

    it('plans the empty snapshot only by its id, and with a warning', async () => {
      const { body } = await call(system.api, 'readRestorePlan', 200, ask(ids.empty));
      expect(body.warnings).toContainEqual(expect.stringContaining('etcd lost its data'));
    });

    it('confirms a new cluster by its incident, and leaves the restore points to an administrator', async () => {
      const listIncidents = async (): Promise<string[]> =>
        (await call(system.api, 'listOpenProblems', 200)).body.items.flatMap(({ code, incident }) =>
          incident === undefined ? [] : `${code} ${incident}`,
        );
      const id = `new-cluster/${ids.before}`;
      const request = { key: 'operator', params: { cluster: 'shop' }, body: { incidents: [id] } } as const;
      await call(system.api, 'confirmIncidents', 403, { ...request, key: 'requester' });
      await call(system.api, 'confirmIncidents', 404, { ...request, key: 'red-operator' });
      await call(system.api, 'confirmIncidents', 404, {
        ...request,
        body: { incidents: [id, 'key-loss/x'] },
      });
      expect(await listIncidents()).toContain(`etcd.data-lost ${id}`);

      await call(system.api, 'confirmIncidents', 200, request);
      await call(system.api, 'confirmIncidents', 200, request);
      const keeping = { incidents: [id], keepRestorePoints: true };
      await call(system.api, 'confirmIncidents', 200, { ...request, key: 'admin', body: keeping });
      expect(await listIncidents()).toEqual([`retention.held ${id}`]);
      const { body } = await call(system.api, 'confirmIncidents', 503, { ...request, key: 'admin' });
      expect(body.code).toBe('definitions.no-key');
    });
  },
);

await describeWith(
  Promise.all([requireRedis(), requireEtcd()]),
  'without a follower, the API',
  ([program]) => {
    const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
      for (const name of 'abcdef') await etcd.etcdctl(['put', `/app/${name}`, 'value']);
      await store.backUp('shop', etcd.endpoints);
      await etcd.etcdctl(['del', '/app/a', '/app/e']);
      await store.backUp('shop', etcd.endpoints);
      return { clusters: { shop: { store: 'main', endpoints: [...etcd.endpoints] } } };
    });

    it('reports the loss of four of six keys', async () => {
      const { body } = await call(system.api, 'listOpenProblems', 200);
      expect(body.items.filter(({ code }) => code.startsWith('etcd.'))).toMatchObject([
        { code: 'etcd.mass-deletion', severity: 'critical', restorePoint: { revision: 7 } },
      ]);
    });

    it('closes a mass deletion only with an id that covers all of it', async () => {
      const findDeletion = async () =>
        (await call(system.api, 'listOpenProblems', 200)).body.items.find(
          ({ code }) => code === 'etcd.mass-deletion',
        );
      const id = (await findDeletion())!.incident!;
      const params = { cluster: 'shop' };
      const earlier = { incidents: [id.replace('#4', '#1')] };
      const { body } = await call(system.api, 'confirmIncidents', 409, { params, body: earlier });
      expect(body.advice).toContain(id);
      await call(system.api, 'confirmIncidents', 200, { params, body: { incidents: [id] } });
      await call(system.api, 'confirmIncidents', 200, { params, body: { incidents: [id] } });
      expect(await findDeletion()).toBeUndefined();
    });
  },
);
