import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { generateIdentity, readIdentityFile } from '@etcd-kloset/kloset';
import { keyOptions, ownerKeyOptions } from '../options/shared-options.ts';
import { type Options } from '../options/option.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import { assignKeyRoles } from './detect-key-file-roles.ts';

describe('a file given with --key-file', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-roles-'));
  const at = (name: string): string => path.join(folder, name);
  afterAll(() => rmSync(folder, { recursive: true }));
  writeFileSync(at('writer'), '# of a store\nETCD-KLOSET-WRITER-KEY-1:x\n', { mode: 0o600 });
  writeFileSync(at('keeper'), 'ETCD-KLOSET-KEEPER-KEY-1:x\n', { mode: 0o600 });
  writeFileSync(at('me'), '# mine\nAGE-SECRET-KEY-1X\n', { mode: 0o600 });

  const sorted = (typed: object, environment: Record<string, string> = {}, options: Options = keyOptions) => {
    const given = { getOptionValue: (name: string) => (typed as Record<string, unknown>)[name] };
    return assignKeyRoles(resolveOptions(options, given, environment));
  };

  it('is assigned the role that its content declares', async () => {
    const { values, sourceOf } = await sorted({ keyFile: [at('me'), at('keeper'), at('writer')] });
    expect(values).toMatchObject({
      identityFile: [at('me')],
      keeperKeyFile: at('keeper'),
      writerKeyFile: at('writer'),
    });
    expect(sourceOf('writerKeyFile')).toBe('command line');
  });

  it('in the environment ranks below a key on the command line, and above ETCD_KLOSET_WRITER_KEY_FILE', async () => {
    const environment = { ETCD_KLOSET_KEY_FILE: at('writer'), ETCD_KLOSET_WRITER_KEY_FILE: 'unit.key' };
    expect((await sorted({}, environment)).values).toMatchObject({ writerKeyFile: at('writer') });
    const typed = await sorted({ keyFile: [at('keeper')] }, environment);
    expect(typed.values).toMatchObject({ keeperKeyFile: at('keeper'), writerKeyFile: 'unit.key' });
  });

  it('is ignored if it has the wrong role and comes from the environment', async () => {
    await expect(sorted({ keyFile: [at('writer')] }, {}, ownerKeyOptions)).rejects.toMatchObject({
      code: 'key.needs-owner',
    });
    const { values } = await sorted({}, { ETCD_KLOSET_KEY_FILE: at('writer') }, ownerKeyOptions);
    expect(values).toMatchObject({ identityFile: [] });
    const gone = await sorted({}, { ETCD_KLOSET_KEY_FILE: at('gone') }, ownerKeyOptions);
    expect(gone.values).toMatchObject({ identityFile: [at('gone')] });
  });

  it('can be a pipe, which is readable only once', async () => {
    execFileSync('mkfifo', [at('pipe')]);
    const { identity } = await generateIdentity('x25519');
    const written = writeFile(at('pipe'), `${identity}\n`);
    const { values } = await sorted({ keyFile: [at('pipe')] });
    await written;
    expect(values['identityFile']).toEqual([at('pipe')]);
    expect(await readIdentityFile(at('pipe'))).toMatchObject({ identities: [identity] });
  });
});
