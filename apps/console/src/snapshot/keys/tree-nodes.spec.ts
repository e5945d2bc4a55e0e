import { buildTreeNodes } from './tree-nodes.ts';

const folder = (prefix: string, size: number) => ({ prefix, keys: 2, size });
const key = (text: object, size: number) => ({
  ...text,
  revision: 3,
  createRevision: 2,
  version: 1,
  size,
  lease: null,
});

describe('buildTreeNodes', () => {
  it('labels each node relative to its parent, and nests the folders that were loaded', () => {
    const loaded = {
      '': { items: [folder('/registry/pods/', 40), key({ keyBase64: btoa('\xff') }, 10)], next: 'x' },
      '/registry/pods/': { items: [key({ key: '/registry/pods/a\u202eb' }, 20)] },
    };
    expect(buildTreeNodes(loaded, '')).toMatchObject([
      {
        value: '/registry/pods/',
        label: '/registry/pods/',
        hasChildren: true,
        nodeProps: { relativeSize: 1 },
        children: [
          { value: '/registry/pods/a\u202eb', label: 'a\\u{202e}b', nodeProps: { lineKind: 'key' } },
        ],
      },
      { value: `\0${btoa('\xff')}`, label: '\\xff', nodeProps: { relativeSize: 0.25 } },
      { label: 'Show more', nodeProps: { lineKind: 'more', key: { text: '' } } },
    ]);
  });
});
