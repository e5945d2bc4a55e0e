import * as fc from 'fast-check';
import { escapeForTerminal } from './escape-control-characters.ts';

describe('escapeForTerminal', () => {
  it('escapes characters that would move the cursor or change colours', () => {
    expect(escapeForTerminal('a\u001b[31mb\r\u202ec')).toBe('a\\u001b[31mb\\u000d\\u202ec');
    expect(escapeForTerminal('two\nlines, Zürich ✓')).toBe('two\nlines, Zürich ✓');
  });

  it('keeps zero-width joiners in scripts and emoji that need them, and escapes all others', () => {
    const legitimate = ['می\u200cخواهم', 'क्\u200dष', '👩🏽\u200d💻', '🏳️\u200d🌈', 'צוות-כחול'];
    expect(legitimate.map(escapeForTerminal)).toEqual(legitimate);
    expect(escapeForTerminal('pr\u200cod\u200d 👩\u200d')).toBe('pr\\u200cod\\u200d 👩\\u200d');
  });

  it('leaves no control character or bidirectional override, and is idempotent', async () => {
    const text = fc.string({
      unit: fc.constantFrom(
        '\u001b',
        '\u0007',
        '\u007f',
        '\u009b',
        '\u202a',
        '\u2069',
        '\u{e0041}',
        'é',
        '\n',
      ),
    });
    await fc.assert(
      fc.property(text, (hostile) => {
        const shown = escapeForTerminal(hostile);
        expect(shown).not.toMatch(/[\0-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/);
        expect(escapeForTerminal(shown)).toBe(shown);
      }),
    );
  });

  it('does not change the parsed value of a JSON document', async () => {
    await fc.assert(
      fc.property(fc.json(), fc.string({ unit: 'binary' }), (json, text) => {
        const document = JSON.stringify([text, json]);
        expect(JSON.parse(escapeForTerminal(document))).toEqual(JSON.parse(document));
      }),
    );
  });
});
