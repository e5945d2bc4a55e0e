/* The error hierarchy, and helpers that decode, sanitise and match text from users. */

export { KlosetError, isKlosetError, type ErrorContext, type KlosetErrorOptions } from './kloset-error.ts';
export { describeError } from './describe-error.ts';
export {
  decodeText,
  type DecodeOptions,
  detectEncoding,
  findPasteMistakes,
  withoutLineEnding,
} from './decode-text.ts';
export { printable } from './escape-control-characters.ts';
export { suggestClosestName } from './suggest-closest-name.ts';
