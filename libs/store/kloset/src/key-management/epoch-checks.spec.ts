import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { ensureClusterConfigObject } from '../cluster/cluster-config.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { COMMIT_GRACE_MS } from '../keys/late-writes-with-retired-keys.ts';
import { recheckEpochBeforeCommit, requireCurrentEpoch } from './epoch-checks.ts';
import { rotateKeys } from './key-rotation.ts';

const MINUTE = 60_000;

describe('a long backup', () => {
  let test: TestStore;
  let cluster: Cluster;
  let warnings: string[];

  beforeEach(async () => {
    test = await makeTestStore();
    cluster = clusterByName(test.store, createCredentialRing(issueWriterCredential(test.bundle)), 'prod');
    await ensureClusterConfigObject(cluster, 'prod', [], new Date());
    warnings = [];
  });
  afterEach(() => test.remove());

  /** Commits, `afterMs` from now, a backup that began long ago. */
  const commit = (afterMs: number): Promise<void> =>
    recheckEpochBeforeCommit(cluster, {
      begun: new Date(Date.now() - 2 * COMMIT_GRACE_MS),
      now: new Date(Date.now() + afterMs),
      warn: (sentence) => warnings.push(sentence),
    });

  it('commits without a warning if the keys were not rotated', async () => {
    await commit(2 * COMMIT_GRACE_MS);
    expect(warnings).toEqual([]);
  });

  it('commits with a warning shortly after a key rotation, and is refused later', async () => {
    await rotateKeys(test.store, test.bundle);
    await commit(MINUTE);
    expect(warnings).toEqual([expect.stringContaining('while this backup was running')]);
    await expect(commit(COMMIT_GRACE_MS + MINUTE)).rejects.toMatchObject({ code: 'key.ended' });
  });
});

it('a retired key is refused for a cluster that was added after the rotation, although its folder has no marker', async () => {
  const test = await makeTestStore();
  try {
    const cluster = clusterByName(
      test.store,
      createCredentialRing(issueWriterCredential(test.bundle)),
      'new',
    );
    const now = new Date(Date.now() + MINUTE);
    const check = { epochs: [], begun: now, now, warn: () => undefined };
    await requireCurrentEpoch(cluster, check);
    await rotateKeys(test.store, test.bundle);
    await expect(requireCurrentEpoch(cluster, check)).rejects.toMatchObject({ code: 'key.ended' });
  } finally {
    await test.remove();
  }
});
