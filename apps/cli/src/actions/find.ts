import { listChunksForEntries, toKeyDocument, type KeyEntry, formatKey } from '@etcd-kloset/inspect';
import { type Action } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type findOptions } from '../commands/find.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { withSnapshotView } from '../store/with-snapshot-view.ts';
import { resolvePrefix } from './ls.ts';

interface Hit {
  readonly entry: KeyEntry;
  readonly where: 'key' | 'value';
}

export const find: Action<typeof findOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [reference, searchArgument, prefixArgument] = invocation.arguments as [
    string,
    string,
    string | undefined,
  ];
  const ignoreCase = options.ignoreCase === true;
  // The search compares bytes, because values need not be text. Only ASCII letters are case-folded.
  const normalizedSearchText = lowerCaseIf(ignoreCase, Buffer.from(searchArgument).toString('latin1'));
  const containsSearchText = (latin1: string): boolean =>
    lowerCaseIf(ignoreCase, latin1).includes(normalizedSearchText);
  return withSnapshotView(invocation, reference, async (view, readWithThaw, snapshot) => {
    const hitsByEntry = new Map<KeyEntry, Hit>();
    const entriesForValueSearch: KeyEntry[] = [];
    for await (const entries of view.entries({
      prefix: await resolvePrefix(view, prefixArgument, options.prefix),
      signal,
    })) {
      for (const entry of entries) {
        if (containsSearchText(entry.latin1Key)) hitsByEntry.set(entry, { entry, where: 'key' });
        else if (options.values === true) entriesForValueSearch.push(entry);
      }
    }
    let undecryptedCount = 0;
    if (options.values === true) {
      const decryptor = await loadValueDecryptor(snapshot, options.encryptionConfig, signal);
      await readWithThaw(
        () => listChunksForEntries(entriesForValueSearch),
        () =>
          view.readValues(entriesForValueSearch, (at, value) => {
            const entry = entriesForValueSearch[at]!;
            let plaintext: Uint8Array;
            try {
              plaintext = decryptor.decrypt(entry.key, value);
            } catch {
              undecryptedCount++;
              return;
            }
            if (
              containsSearchText(
                Buffer.from(plaintext.buffer, plaintext.byteOffset, plaintext.length).toString('latin1'),
              )
            )
              hitsByEntry.set(entry, { entry, where: 'value' });
          }),
      );
    }
    if (undecryptedCount > 0) {
      report.warn(
        `${formatCountWithNoun(undecryptedCount, 'value')} that Kubernetes encrypted could not be searched: give the EncryptionConfiguration with --encryption-config`,
      );
    }
    const sortedHits = [...hitsByEntry.values()].sort((a, b) =>
      a.entry.latin1Key < b.entry.latin1Key ? -1 : 1,
    );
    report.answer(
      sortedHits.map(({ entry, where: matchedPart }) => ({ ...toKeyDocument(entry), foundIn: matchedPart })),
      () => sortedHits.map(({ entry }) => formatKey(entry.latin1Key)).join('\n'),
    );
    if (sortedHits.length === 0) {
      const noMatchPhrase = options.values === true ? 'no key or value' : 'no key';
      const valuesHint = options.values === true ? '' : '; --values searches the values too';
      const underPrefixPhrase = prefixArgument === undefined ? '' : ` under ${prefixArgument}`;
      report.note(
        `${noMatchPhrase}${underPrefixPhrase} in ${view.title} contains ${JSON.stringify(searchArgument)}${valuesHint}`,
      );
    }
    return undecryptedCount === 0 ? 0 : PARTIAL_SUCCESS;
  });
};

function lowerCaseIf(ignoreCase: boolean, text: string): string {
  return ignoreCase ? text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : text;
}
