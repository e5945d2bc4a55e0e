import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Storage } from '../storage.ts';
import { isStorageError } from '../storage-error.ts';
import { assertSameBytes, type Check, listNames, bytesForRacingWriter } from './check.ts';
import { type RaceResult, startCompetingWriterProcess, startKillableWriterProcess } from './other-process.ts';

export const raceChecks: readonly Check[] = [
  {
    title: "lets exactly one of many clients create an object, and keeps the winner's bytes",
    needs: ['exclusivePut'],
    async run({ testLocation, openClient }) {
      const clients = await Promise.all(
        Array.from({ length: testLocation.clients ?? 20 }, () => openClient()),
      );
      for (let round = 0; round < 2; round += 1) {
        const name = `folder-${round}/raced`;
        const payloads = clients.map((_, index) => randomBytes(10_000 + index));
        const outcomes = await Promise.all(
          clients.map((client, index) => client.put(name, payloads[index]!)),
        );
        const winningClientIndexes = outcomes.flatMap((outcome, index) =>
          outcome === 'created' ? [index] : [],
        );
        assert.equal(winningClientIndexes.length, 1, `${winningClientIndexes.length} clients got "created"`);
        for (const client of clients.slice(0, 3)) {
          assertSameBytes(await client.get(name), payloads[winningClientIndexes[0]!]!, "the winner's object");
        }
      }
    },
  },
  {
    title: 'lets exactly one of twenty puts of one client create an object',
    needs: ['exclusivePut'],
    async run({ storage }) {
      const payloads = Array.from({ length: 20 }, (_, index) => randomBytes(20_000 + index));
      const outcomes = await Promise.all(payloads.map((bytes) => storage.put('new/folder/raced', bytes)));
      assert.equal(outcomes.filter((outcome) => outcome === 'created').length, 1);
      const storedBytes = await storage.get('new/folder/raced');
      assertSameBytes(storedBytes, payloads[outcomes.indexOf('created')]!, "the winner's object");
    },
  },
  {
    title: 'lets exactly one of two processes create each object',
    needs: ['exclusivePut'],
    startsProcesses: true,
    async run({ testLocation, storage }) {
      const objectCount = 30;
      const competingWriters = await Promise.all(
        ['one', 'two'].map((id) => startCompetingWriterProcess(testLocation.address, id, objectCount)),
      );
      const results = await Promise.all(competingWriters.map((racer) => racer.runCompetingPuts()));
      const createdNamesByRacer = results.map((result: RaceResult) => new Set(result.created));
      for (const name of await listNames(storage, 'race/')) {
        const winningWriterIds = ['one', 'two'].filter((_, index) => createdNamesByRacer[index]!.has(name));
        assert.equal(
          winningWriterIds.length,
          1,
          `${name} was created by ${winningWriterIds.length} processes`,
        );
        assertSameBytes(await storage.get(name), bytesForRacingWriter(winningWriterIds[0]!, name), name);
      }
      assert.equal(createdNamesByRacer[0]!.size + createdNamesByRacer[1]!.size, objectCount);
    },
  },
  {
    title: 'never shows a reader a partly written object',
    async run({ storage, openClient }) {
      const reader = await openClient();
      const bytes = randomBytes(1024 * 1024);
      const [writerState, readerState] = [{ done: false }, { done: false }];
      let verifiedCount = 0;
      const pendingWrites = (async () => {
        // Keep writing until the reader has verified an object, because on a busy server its first listing may take
        // longer than the first twelve puts.
        for (
          let index = 0;
          !readerState.done && (index < 12 || (verifiedCount === 0 && index < 500));
          index += 1
        )
          await storage.put(watchedObjectName(index), bytes);
      })().finally(() => (writerState.done = true));
      try {
        while (!writerState.done) verifiedCount = await verifyNewObjects(reader, verifiedCount, bytes);
      } finally {
        readerState.done = true;
        await pendingWrites;
      }
      assert.ok(verifiedCount > 0, 'the reader saw no object while the writer was running');
    },
  },
  {
    title: 'handles many concurrent requests',
    async run({ testLocation, storage }) {
      const names = Array.from({ length: testLocation.crowd ?? 120 }, (_, index) => `crowd/${index}`);
      await Promise.all(names.map((name) => storage.put(name, Buffer.from(name))));
      const [objectContents] = await Promise.all([
        Promise.all(names.map(async (name) => (await storage.get(name)).toString())),
        Promise.all(names.map((name) => storage.stat(name))),
      ]);
      assert.deepEqual(objectContents, names);
    },
  },
];

const watchedObjectName = (index: number): string => `watched/${String(index).padStart(3, '0')}`;

/**
 * Reads the objects added since the last call and the one being written. Fails if an object is incomplete.
 *
 * @returns the number of objects that exist
 */
async function verifyNewObjects(reader: Storage, verifiedCount: number, bytes: Buffer): Promise<number> {
  let objectCount = verifiedCount;
  for await (const info of reader.list(
    'watched/',
    verifiedCount === 0 ? {} : { after: watchedObjectName(verifiedCount - 1) },
  )) {
    assert.equal(info.size, bytes.byteLength, `${info.name} was listed`);
    objectCount += 1;
  }
  for (let index = verifiedCount; index <= objectCount; index += 1) {
    const actualBytes = await reader.get(watchedObjectName(index)).catch((error: unknown) => {
      if (index === objectCount && isStorageError(error) && error.code === 'storage.not-found') return bytes;
      throw error;
    });
    assertSameBytes(actualBytes, bytes, watchedObjectName(index));
  }
  return objectCount;
}

export const crashChecks: readonly Check[] = [
  {
    title: 'keeps all acknowledged objects and no partial ones when writers are killed',
    startsProcesses: true,
    async run({ testLocation, storage }) {
      for (let round = 0; round < (testLocation.kills ?? 3); round += 1) {
        const prefix = `killed/${round}/`;
        const acknowledgedNames = await startAndKillWriter(testLocation.address, prefix, round);
        const listedNames = await verifyObjectDigests(storage, prefix);
        for (const name of acknowledgedNames) assert.ok(listedNames.has(name), `${name} was acknowledged`);
        for (const name of listedNames) await storage.delete(name);
      }
    },
  },
  {
    title: 'shows only complete objects to readers while another process writes',
    startsProcesses: true,
    async run({ testLocation, storage }) {
      const writer = startKillableWriterProcess(testLocation.address, 'watched/');
      const verifiedNames = new Set<string>();
      for (let checkCount = 0; checkCount < 5; checkCount += 1) {
        const acknowledgedName = await writer.readNextAcknowledgedName();
        await verifyObjectDigests(storage, 'watched/', verifiedNames);
        assert.ok(verifiedNames.has(acknowledgedName));
      }
      await writer.killAndReadAcknowledgedNames();
    },
  },
  {
    title: 'accepts new objects after a writer was killed',
    startsProcesses: true,
    async run({ testLocation, storage, openClient }) {
      await startAndKillWriter(testLocation.address, 'killed/', 1);
      const namesBefore = await listNames(storage, 'killed/');
      assert.equal(await (await openClient()).put('again/whole', Buffer.from('put again')), 'created');
      // The server may still be finishing the writer's last requests, so more complete objects may appear.
      const namesAfter = await verifyObjectDigests(storage, 'killed/');
      for (const name of namesBefore) assert.ok(namesAfter.has(name), name);
      assert.deepEqual(await listNames(storage, 'again/'), ['again/whole']);
    },
  },
];

/** Kills a writer while it works and returns the names that it had acknowledged. */
async function startAndKillWriter(
  address: { url: string },
  prefix: string,
  round: number,
): Promise<readonly string[]> {
  const writer = startKillableWriterProcess(address, prefix);
  const acknowledgedNames: string[] = [];
  for (let count = 0; count <= round % 3; count += 1)
    acknowledgedNames.push(await writer.readNextAcknowledgedName());
  await sleep(Math.random() * 30);
  return [...acknowledgedNames, ...(await writer.killAndReadAcknowledgedNames())].filter(
    (name) => name.length === prefix.length + 64,
  );
}

/**
 * Returns the names under the prefix. Fails if the content of an object does not match the digest in its
 * name.
 *
 * @param verifiedNames objects that were verified earlier and are not read again
 */
async function verifyObjectDigests(
  storage: Storage,
  prefix: string,
  verifiedNames = new Set<string>(),
): Promise<Set<string>> {
  for await (const { name, size } of storage.list(prefix)) {
    if (verifiedNames.has(name)) continue;
    const bytes = await storage.get(name);
    assert.equal(bytes.byteLength, size, `the size of ${name}`);
    assert.equal(prefix + createHash('sha256').update(bytes).digest('hex'), name);
    verifiedNames.add(name);
  }
  return verifiedNames;
}
