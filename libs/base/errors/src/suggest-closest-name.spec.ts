import { suggestClosestName } from './suggest-closest-name.ts';

describe('suggestClosestName', () => {
  const known = ['url', 'store', 'endpoints', 'passwordFile', 'stagingBytes'];

  it.each([
    ['urll', 'url'],
    ['sotre', 'store'],
    ['Endpoints', 'endpoints'],
    ['endpoint', 'endpoints'],
    ['password', 'passwordFile'],
    ['stageingBytes', 'stagingBytes'],
  ])('corrects %s to %s', (given, meant) => {
    expect(suggestClosestName(given, known)).toBe(meant);
  });

  it.each(['x', 'ur1x', 'schedule', ''])('suggests nothing for %j', (given) => {
    expect(suggestClosestName(given, known)).toBeUndefined();
  });
});
