import { hash } from 'node:crypto';
import { chunkName } from '../format/object-names.ts';
import { clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { readDamagedDigests } from '../damage/damage-notes.ts';
import { type CheckProblem } from './check-types.ts';
import { createCheckTracker } from './findings.ts';
import { writeDamageNotes } from './note-damage.ts';
import { makeTestStore } from './testing/test-store.ts';

describe('the damage notes of a check', () => {
  it('stay within the size limit for readers, however many objects are damaged', async () => {
    const test = await makeTestStore();
    const cluster = clusterByName(test.store, test.ring, 'prod');
    const digests = Array.from({ length: 32_000 }, (_, i) => hash('sha256', `chunk ${i}`));
    const problems = digests.map((digest): CheckProblem => {
      const object = chunkName(cluster.id, digest);
      return { object, kind: 'chunk', cluster: cluster.id, problem: 'rotten', message: '', neededBy: ['x'] };
    });
    const report = createCheckTracker(undefined);
    await writeDamageNotes({ options: {}, report }, cluster, problems, new Set());
    expect(report.noted).toEqual(digests);

    const { notes } = await listClusterObjects(cluster);
    const damaged = await readDamagedDigests(cluster, notes, (_, error) => {
      throw error;
    });
    expect(damaged).toEqual(new Set(digests));
    await test.remove();
  });
});
