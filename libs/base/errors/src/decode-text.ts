/* The one rule for a user's text file: it is UTF-8, unless a byte-order mark says that it is UTF-16. The mark is removed. */
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/**
 * The "decode" algorithm of the WHATWG Encoding Standard. Invalid bytes become U+FFFD, so a comment in another encoding does
 * no harm, and the caller's parser rejects a file that is not text.
 */
export function decodeText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes);
}

/**
 * Like {@link decodeText}, for a file whose every character matters. Replacing invalid bytes would turn different
 * passphrases into the same one.
 *
 * @throws TypeError if the file has invalid bytes
 */
export function decodeTextStrictly(bytes: Uint8Array): string {
  return new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }).decode(bytes);
}
