import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Storage } from '../storage.ts';
import { isStorageError } from '../storage-error.ts';
import { assertSameBytes, type Check, listNames, bytesForRacingWriter } from './check.ts';
import { type RaceResult, startCompetingWriterProcess, startWriter } from './other-process.ts';

export const raceChecks: readonly Check[] = [
  {
    title: "lets exactly one of many clients create an object, and keeps the winner's bytes",
    needs: ['exclusivePut'],
    async run({ place, open }) {
      const clients = await Promise.all(Array.from({ length: place.clients ?? 20 }, () => open()));
      for (let round = 0; round < 2; round += 1) {
        const name = `folder-${round}/raced`;
        const payloads = clients.map((_, at) => randomBytes(10_000 + at));
        const outcomes = await Promise.all(clients.map((client, at) => client.put(name, payloads[at]!)));
        const winners = outcomes.flatMap((outcome, at) => (outcome === 'created' ? [at] : []));
        assert.equal(winners.length, 1, `${winners.length} clients got "created"`);
        for (const client of clients.slice(0, 3)) {
          assertSameBytes(await client.get(name), payloads[winners[0]!]!, "the winner's object");
        }
      }
    },
  },
  {
    title: 'lets exactly one of twenty puts of one client create an object',
    needs: ['exclusivePut'],
    async run({ storage }) {
      const payloads = Array.from({ length: 20 }, (_, at) => randomBytes(20_000 + at));
      const outcomes = await Promise.all(payloads.map((bytes) => storage.put('new/folder/raced', bytes)));
      assert.equal(outcomes.filter((outcome) => outcome === 'created').length, 1);
      const stored = await storage.get('new/folder/raced');
      assertSameBytes(stored, payloads[outcomes.indexOf('created')]!, "the winner's object");
    },
  },
  {
    title: 'lets exactly one of two processes create each object',
    needs: ['exclusivePut'],
    startsProcesses: true,
    async run({ place, storage }) {
      const count = 30;
      const racers = await Promise.all(
        ['one', 'two'].map((id) => startCompetingWriterProcess(place.address, id, count)),
      );
      const results = await Promise.all(racers.map((racer) => racer.runCompetingPuts()));
      const createdNamesByRacer = results.map((result: RaceResult) => new Set(result.created));
      for (const name of await listNames(storage, 'race/')) {
        const winners = ['one', 'two'].filter((_, at) => createdNamesByRacer[at]!.has(name));
        assert.equal(winners.length, 1, `${name} was created by ${winners.length} processes`);
        assertSameBytes(await storage.get(name), bytesForRacingWriter(winners[0]!, name), name);
      }
      assert.equal(createdNamesByRacer[0]!.size + createdNamesByRacer[1]!.size, count);
    },
  },
  {
    title: 'never shows a reader a partly written object',
    async run({ storage, open }) {
      const reader = await open();
      const bytes = randomBytes(1024 * 1024);
      const [writerState, readerState] = [{ done: false }, { done: false }];
      let verifiedCount = 0;
      const pendingWrites = (async () => {
        // Keep writing until the reader has verified an object, because on a busy server its first listing may take
        // longer than the first twelve puts.
        for (let at = 0; !readerState.done && (at < 12 || (verifiedCount === 0 && at < 500)); at += 1)
          await storage.put(watchedObjectName(at), bytes);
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
    async run({ place, storage }) {
      const names = Array.from({ length: place.crowd ?? 120 }, (_, at) => `crowd/${at}`);
      await Promise.all(names.map((name) => storage.put(name, Buffer.from(name))));
      const [texts] = await Promise.all([
        Promise.all(names.map(async (name) => (await storage.get(name)).toString())),
        Promise.all(names.map((name) => storage.stat(name))),
      ]);
      assert.deepEqual(texts, names);
    },
  },
];

const watchedObjectName = (at: number): string => `watched/${String(at).padStart(3, '0')}`;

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
  for (let at = verifiedCount; at <= objectCount; at += 1) {
    const actualBytes = await reader.get(watchedObjectName(at)).catch((error: unknown) => {
      if (at === objectCount && isStorageError(error) && error.code === 'storage.not-found') return bytes;
      throw error;
    });
    assertSameBytes(actualBytes, bytes, watchedObjectName(at));
  }
  return objectCount;
}

export const crashChecks: readonly Check[] = [
  {
    title: 'keeps all acknowledged objects and no partial ones when writers are killed',
    startsProcesses: true,
    async run({ place, storage }) {
      for (let round = 0; round < (place.kills ?? 3); round += 1) {
        const prefix = `killed/${round}/`;
        const acknowledgedNames = await startAndKillWriter(place.address, prefix, round);
        const listedNames = await verifyObjectDigests(storage, prefix);
        for (const name of acknowledgedNames) assert.ok(listedNames.has(name), `${name} was acknowledged`);
        for (const name of listedNames) await storage.delete(name);
      }
    },
  },
  {
    title: 'shows only complete objects to readers while another process writes',
    startsProcesses: true,
    async run({ place, storage }) {
      const writer = startWriter(place.address, 'watched/');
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
    async run({ place, storage, open }) {
      await startAndKillWriter(place.address, 'killed/', 1);
      const namesBefore = await listNames(storage, 'killed/');
      assert.equal(await (await open()).put('again/whole', Buffer.from('put again')), 'created');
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
  const writer = startWriter(address, prefix);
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
 * @param names objects that were verified earlier and are not read again
 */
async function verifyObjectDigests(
  storage: Storage,
  prefix: string,
  names = new Set<string>(),
): Promise<Set<string>> {
  for await (const { name, size } of storage.list(prefix)) {
    if (names.has(name)) continue;
    const bytes = await storage.get(name);
    assert.equal(bytes.byteLength, size, `the size of ${name}`);
    assert.equal(prefix + createHash('sha256').update(bytes).digest('hex'), name);
    names.add(name);
  }
  return names;
}
