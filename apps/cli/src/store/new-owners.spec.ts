import { buildNotPostQuantumWarning, labelFromFileName } from './new-owners.ts';

describe('labelFromFileName', () => {
  it.each([
    ['/home/me/Etcd Backups.key', 'etcd-backups'],
    ['passphrase', 'passphrase'],
    ['./.hidden', 'hidden'],
    ['/x/Zürich.txt', 'z-rich'],
    ['/x/日本.txt', 'key'],
    [`${'a'.repeat(100)}.key`, 'a'.repeat(63)],
  ])('derives from the file %s the label %s', (file, label) => {
    expect(labelFromFileName(file)).toBe(label);
  });
});

describe('buildNotPostQuantumWarning', () => {
  it('names the owners whose keys are not post-quantum', () => {
    expect(buildNotPostQuantumWarning([{ label: 'a', postQuantum: true }])).toBeUndefined();
    expect(
      buildNotPostQuantumWarning([
        { label: 'a', postQuantum: true },
        { label: 'b', postQuantum: false },
      ]),
    ).toMatch(/the key of b is classic/);
  });
});
