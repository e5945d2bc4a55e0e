import { formatFields, formatTable } from './table.ts';

describe('formatTable', () => {
  it('aligns text left and numbers right, without trailing spaces', () => {
    const table = formatTable(
      [{ title: 'NAME' }, { title: 'ROWS', right: true }, { title: 'NOTE' }],
      [
        ['a', '1', ''],
        ['prod-Zürich', '12,345', 'x'],
      ],
    );
    expect(table.split('\n')).toEqual([
      'NAME           ROWS  NOTE',
      'a                 1',
      'prod-Zürich  12,345  x',
    ]);
  });
});

describe('names with joiners', () => {
  it('are padded by their visible width', () => {
    expect(formatTable([{ title: 'NAME' }, { title: 'ROWS' }], [['می\u200cخواهم', '1']])).toBe(
      'NAME     ROWS\nمی\u200cخواهم  1',
    );
  });
});

describe('names with line feeds', () => {
  it('cannot fake a row or a field', () => {
    const name = 'prod\nother  3';
    expect(formatTable([{ title: 'NAME' }, { title: 'ROWS' }], [[name, '1']])).toBe(
      'NAME           ROWS\nprod other  3  1',
    );
    expect(formatFields([['cluster', `${name}\n  revision  7`]])).toBe(
      '  cluster  prod\n           other  3\n           revision  7',
    );
  });
});

describe('formatFields', () => {
  it('omits fields without a value', () => {
    expect(
      formatFields([
        ['id', '1'],
        ['etcd', undefined],
        ['revision', '2'],
      ]),
    ).toBe('  id        1\n  revision  2');
  });
});
