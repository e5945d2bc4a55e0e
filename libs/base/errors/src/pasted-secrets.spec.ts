import { findPasteMistakes } from './pasted-secrets.ts';

it.each([
  ['correct horse', []],
  ['Zoë’s', ['has typographic quotes']],
  [' a', ['begins with a space']],
  ['a\u00a0', ['ends with a space', 'contains a no-break space or another unusual space']],
  ['"a b"', ['is enclosed in quotes']],
  ['a\u200bb', ['contains invisible characters']],
  ['a–b', ['has a long dash']],
  ['Gro\u0308ße', []],
])('the check of pasted text reports likely copy-and-paste mistakes in %j', (secret, signs) => {
  expect(findPasteMistakes(secret)).toEqual(signs);
});
