import { askForChoice, askForConsent } from './prompts.ts';

it.each([
  [['yse', 'y', ' Yes '], true],
  [['yse', 'n', 'yes'], false],
  [['', 'yes'], false],
])('the answers %j give consent: %s', async (answers, expected) => {
  expect(await askForConsent(() => Promise.resolve(answers.shift()!), 'Type yes: ')).toBe(expected);
});

it('a menu names its choices after a typo, and asks again', async () => {
  const questions: string[] = [];
  const ask = (question: string): Promise<string> =>
    Promise.resolve(questions.push(question) === 1 ? '3' : '2');
  expect(await askForChoice(ask, 'Which? ', ['1', '2'])).toBe('2');
  expect(questions).toEqual(['Which? ', 'Type 1 or 2, or cancel with Ctrl-C.\nWhich? ']);
});
