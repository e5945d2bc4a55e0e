import { createMasterBundle, createOwnerRing, encryptOwnerOnlyAttachment } from '@etcd-kloset/kloset';
import {
  type EncryptedHostFiles,
  encryptedHostFilesSchema,
  MAX_JOINED_HOST_FILES_BYTES,
  parseJoinedHostFiles,
} from './encrypted-host-files.ts';

type HostFile = EncryptedHostFiles['files'][number];

const ring = createOwnerRing(createMasterBundle());
const clusterId = ring.getClusterId('prod');
const encrypt = (bytes: Uint8Array): Buffer =>
  Buffer.from(encryptOwnerOnlyAttachment(ring, clusterId, bytes));
const CIPHERTEXT = encrypt(Buffer.from('a key'));
const HEADER_AT = CIPHERTEXT.indexOf('KLC');
const FIRST = 'etc/kubernetes/pki/ca.key';

const file = (name: string, more: Partial<HostFile> = {}): HostFile => ({
  name,
  mode: 0o600,
  base64: CIPHERTEXT.toString('base64'),
  ...more,
});
const withBytes = (bytes: Buffer): HostFile => file('other', { base64: bytes.toString('base64') });
const withHeaderByte = (offset: number, value: number): HostFile =>
  withBytes(Buffer.from(CIPHERTEXT).fill(value, HEADER_AT + offset, HEADER_AT + offset + 1));
const report = (files: HostFile[]): EncryptedHostFiles => ({ store: ring.store, clusterId, files });
const listFaultyPaths = (files: HostFile[]): string[] =>
  encryptedHostFilesSchema.safeParse(report(files)).error?.issues.map(({ path }) => path.join('.')) ?? [];

function readStored(files: HostFile[]): { names: string[]; warnings: string[] } {
  const warnings: string[] = [];
  const attachments = parseJoinedHostFiles(JSON.stringify(report(files)), (text) => warnings.push(text));
  return { names: attachments.map(({ name }) => name), warnings };
}

describe('the host files of a join job', () => {
  it('may be empty, links, or have unusual names', () => {
    const files = [
      file(FIRST),
      file(`${FIRST}.old`, { linkTo: 'ca.key' }),
      file('etc/kubernetes/..data/schlüssel 1'),
      withBytes(encrypt(Buffer.alloc(0))),
    ];
    expect(listFaultyPaths(files)).toEqual([]);
    expect(readStored(files)).toEqual({ names: files.map(({ name }) => name), warnings: [] });
  });

  it.each<[string, keyof HostFile, HostFile]>([
    ['a name that leaves the folder', 'name', file('../../x')],
    ['an absolute name', 'name', file('/etc/x')],
    ['an empty name', 'name', file('')],
    ['a name with a NUL', 'name', file('a\0b')],
    ['a name that is not Unicode', 'name', file('a\ud800')],
    ['a name that is too long for Linux', 'name', file(`etc/${'ü'.repeat(128)}`)],
    ['a repeated name', 'name', file(FIRST)],
    ['a file below a file', 'name', file(`${FIRST}/x`)],
    ['a file that is also a folder', 'name', file('etc/kubernetes')],
    ['a link to another folder', 'linkTo', file('etc/x', { linkTo: 'a/b' })],
    ['a link to its parent', 'linkTo', file('etc/x', { linkTo: '..' })],
    ['a link to itself', 'linkTo', file('etc/x', { linkTo: 'x' })],
    ['plain text', 'base64', withBytes(Buffer.from('a key'))],
    ['no content', 'base64', withBytes(Buffer.alloc(0))],
    ['truncated ciphertext', 'base64', withBytes(CIPHERTEXT.subarray(0, -1))],
    ['extended ciphertext', 'base64', withBytes(Buffer.concat([CIPHERTEXT, Buffer.alloc(1)]))],
    ['another kind of object', 'base64', withHeaderByte(2, 0x54)],
    ['a newer format', 'base64', withHeaderByte(3, 2)],
    ['a chunk of rows', 'base64', withHeaderByte(9, 1)],
    ['a size that no restore accepts', 'base64', withHeaderByte(21, 0x10)],
  ])('are refused with %s, and such a file is left out if it was stored', (_, field, faultyFile) => {
    const files = [file(FIRST), faultyFile];
    expect(listFaultyPaths(files)).toEqual([`files.1.${field}`]);
    expect(readStored(files)).toEqual({
      names: [FIRST],
      warnings: [expect.stringContaining(`leaves out 1 of the host files: \`${field}\` of`)],
    });
  });

  it('have a limit of files, which real files do not reach within the limit of bytes', () => {
    const files = Array.from({ length: 501 }, (_, index) => file(`${index}`));
    expect(listFaultyPaths(files)).toEqual(['files']);
    expect(listFaultyPaths(files.slice(1))).toEqual([]);
    expect(JSON.stringify(files.slice(1)).length).toBeGreaterThan(MAX_JOINED_HOST_FILES_BYTES);
    expect(readStored(files).warnings).toEqual([expect.stringContaining('there are more than 500')]);
  });
});
