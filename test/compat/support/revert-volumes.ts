/* More rows for the table of incidents: accidents that break the binding of a claim and a volume. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Incident, type Scene } from './revert-incidents.ts';
import { buildObject, buildStatefulSet } from './revert-objects.ts';

const ACCESS = { accessModes: ['ReadWriteOnce'] };
const nothing = (): Promise<void> => Promise.resolve();

/** Each row has a storage class of its own, so that no claim takes the volume of another row. */
function buildClaimSpec(namespace: string, spec: object = {}): object {
  return { ...ACCESS, storageClassName: namespace, resources: { requests: { storage: '1Gi' } }, ...spec };
}

function createClaim({ kubectl, namespace }: Scene, name: string, spec?: object): Promise<string> {
  return kubectl(
    'create',
    buildObject('v1', 'PersistentVolumeClaim', name, { spec: buildClaimSpec(namespace, spec) }),
  );
}

function createVolume({ bed, kubectl, namespace }: Scene, name: string): Promise<string> {
  const spec = {
    ...ACCESS,
    storageClassName: namespace,
    capacity: { storage: '1Gi' },
    hostPath: { path: bed.folder },
    persistentVolumeReclaimPolicy: 'Retain',
  };
  return kubectl('create', buildObject('v1', 'PersistentVolume', name, { spec }));
}

function waitForPhase({ bed, kubectl }: Scene, object: string, phase: string): Promise<void> {
  return bed.waitFor(`${object} is ${phase}`, async () =>
    expect(await kubectl(`get ${object} -o jsonpath={.status.phase}`)).toBe(phase),
  );
}

/** The claim `data` on a volume that has the name of the namespace. */
async function deploy(scene: Scene): Promise<void> {
  await createVolume(scene, scene.namespace);
  await createClaim(scene, 'data');
  await waitForPhase(scene, 'pvc/data', 'Bound');
}

async function deleteClaim(scene: Scene): Promise<void> {
  await scene.kubectl('delete pvc data');
  await waitForPhase(scene, `pv/${scene.namespace}`, 'Released');
}

/** The exit code 0 promises that the claim is bound already. */
async function revertAndExpectBinding({ kubectl, namespace, revert }: Scene): Promise<void> {
  await revert(0);
  expect(await kubectl('get pvc data -o jsonpath={.status.phase},{.spec.volumeName}')).toBe(
    `Bound,${namespace}`,
  );
}

export const VOLUME_INCIDENTS: readonly Incident[] = [
  {
    title: 'a deleted claim that its StatefulSet has created again on an empty volume',
    namespace: 'emptied',
    found: { burst: /emptied +\S+ +persistentvolumeclaim data-db-0 (deleted|replaced)/ },
    async deploy(scene) {
      await createVolume(scene, 'with-data');
      await scene.kubectl('create', buildStatefulSet('db', { claimSpec: buildClaimSpec('emptied') }));
      await waitForPhase(scene, 'pvc/data-db-0', 'Bound');
      await createVolume(scene, 'without-data');
      await waitForPhase(scene, 'pv/without-data', 'Available');
    },
    async mistake(scene) {
      await scene.kubectl('delete pvc data-db-0 --wait=false');
      await scene.bed.waitFor('the claim has the empty volume', async () => {
        await scene.kubectl('delete pod db-0 --ignore-not-found');
        expect(await scene.kubectl('get pvc data-db-0 -o jsonpath={.spec.volumeName}')).toBe('without-data');
      });
    },
    async repair({ kubectl, revert, expected }) {
      for (const options of [[], ['--overwrite-conflicts']])
        expect((await revert(5, ...options)).stdout).toMatch(
          /is bound to the volume without-data, but its old data is on the volume with-data\..*to zero.*delete the claim/,
        );
      // A person first reads the advice. A write within ten seconds of the mistake would count as a part of it.
      await sleep(11_000);
      await kubectl('scale statefulset db --replicas 0');
      await kubectl('delete pvc data-db-0');
      await revert(0);
      await kubectl('scale statefulset db --replicas 1');
      expected()['persistentvolumes without-data'] = expect.objectContaining({ phase: 'Released' }) as never;
    },
    deployAgain: nothing,
  },
  {
    title: 'a deleted claim that was created again with the name of its released volume',
    namespace: 'released',
    found: { burst: /released +\S+ +persistentvolumeclaim data (deleted|replaced)/ },
    deploy,
    mistake: (scene) => deleteClaim(scene).then(() => createClaim(scene, 'data', { volumeName: 'released' })),
    repair: revertAndExpectBinding,
    deployAgain: nothing,
  },
  {
    title: 'a deleted claim that was created again, and waits for a volume',
    namespace: 'pending',
    found: { burst: /pending +\S+ +persistentvolumeclaim data (deleted|replaced)/ },
    deploy,
    mistake: (scene) => deleteClaim(scene).then(() => createClaim(scene, 'data')),
    repair: revertAndExpectBinding,
    deployAgain: nothing,
  },
  {
    title: 'an uninstalled StatefulSet, whose claim was deleted by hand afterwards',
    namespace: 'cleaned',
    found: { burst: /cleaned +\S+ +statefulset db deleted/ },
    async deploy(scene) {
      await createVolume(scene, 'cleaned');
      await scene.bed.helmUpgrade('cleaned', [
        buildStatefulSet('db', { claimSpec: buildClaimSpec('cleaned') }),
      ]);
      await waitForPhase(scene, 'pvc/data-db-0', 'Bound');
    },
    mistake: ({ bed }) => bed.helm('uninstall web -n cleaned'),
    repair: ({ kubectl, revert }) => kubectl('delete pvc data-db-0').then(() => revert(0)),
    deployAgain: nothing,
  },
  {
    title: 'a deleted volume whose claim still exists',
    namespace: 'lost',
    found: { burst: /persistentvolume lost deleted$/m },
    deploy,
    mistake: ({ kubectl }) => kubectl('delete pv lost --wait=false'),
    async repair(scene) {
      const { stdout } = await scene.revert(5);
      expect(stdout).toContain(
        'kubernetes.io/pv-protection, and stays as long as the claim lost/data exists',
      );
      await scene.kubectl(/kubectl (patch pv .*)'\./.exec(stdout)![1]!.replace("'", ''));
      await waitForPhase(scene, 'pvc/data', 'Lost');
      await revertAndExpectBinding(scene);
    },
    deployAgain: nothing,
  },
  {
    title: 'a volume that was pointed at another claim, and set to be erased',
    namespace: 'stray',
    found: { burst: /persistentvolume stray changed$/m },
    deploy,
    async mistake(scene) {
      await scene.kubectl(
        'patch pv stray -p {"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"name":"other","uid":null}}}',
      );
      await waitForPhase(scene, 'pvc/data', 'Lost');
    },
    repair: revertAndExpectBinding,
    deployAgain: nothing,
  },
  {
    title: 'a deleted claim whose volume another claim has taken',
    namespace: 'taken',
    found: { burst: /taken +- +persistentvolumeclaim data deleted$/m },
    deploy,
    mistake: deleteClaim,
    async repair(scene) {
      const { bed, kubectl, revert } = scene;
      const freeVolume = (): Promise<string> => kubectl('patch pv taken -p {"spec":{"claimRef":null}}');
      await freeVolume();
      const neighbour: Scene = {
        ...scene,
        kubectl: (line, ...objects) => bed.kubectl(`-n neighbour ${line}`, ...objects),
      };
      await createClaim(neighbour, 'other');
      await waitForPhase(neighbour, 'pvc/other', 'Bound');
      const { stdout } = await revert(5);
      expect(stdout).toContain(
        'The volume taken has the old data, but now belongs to the claim neighbour/other',
      );
      await neighbour.kubectl('delete pvc other');
      await freeVolume();
      await revertAndExpectBinding(scene);
    },
    deployAgain: nothing,
  },
];
