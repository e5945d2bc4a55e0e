import { escapeInvisibleCharacters } from './printable.ts';

/** Renders a message from the API, with the parts between backticks as code. */
export function InlineCode({ text }: { readonly text: string }) {
  return escapeInvisibleCharacters(text)
    .split('`')
    .map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>));
}
