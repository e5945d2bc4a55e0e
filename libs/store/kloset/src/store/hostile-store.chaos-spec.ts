import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { resolveTestProgram, runWithMemoryLimit } from '@etcd-kloset/testing';
import { makeTestStore } from '../check/testing/test-store.ts';
import { encodeCredential } from '../keys/credential-file.ts';
import { issueWriterCredential } from '../keys/credential.ts';

const PROGRAM = resolveTestProgram(path.join(import.meta.dirname, '../spec-support/hostile-reads-main.ts'));

it('an endless chunk listing is reported as an error before it exhausts memory', async () => {
  const test = await makeTestStore();
  try {
    const credential = path.join(test.folder, 'credential');
    await writeFile(credential, encodeCredential(issueWriterCredential(test.bundle)), { mode: 0o600 });
    const output = await runWithMemoryLimit(512, PROGRAM, [test.folder, credential, 'endless']);
    expect(output).toEqual(['store.too-many-objects']);
  } finally {
    await test.remove();
  }
});
