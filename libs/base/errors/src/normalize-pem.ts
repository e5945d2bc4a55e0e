const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^]*?)-----END \1-----/g;
/** White space, invisible characters, and the line breaks of a JSON string. */
const FILLER = /\\[rn]|[\s\p{Cf}]/gu;
/** A line of a Secret or a kubeconfig, with or without its key and quotes. */
const BASE64_VALUE = /^(?:"?[\w.-]+"?:)?["']?([A-Za-z0-9+/]+=*)["']?,?%?$/;

/**
 * Restores certificates and keys in PEM format to the form that OpenSSL reads. People paste them indented from YAML,
 * on one line from JSON, or in Base64 from a Kubernetes Secret. Any other text is returned unchanged, so that the
 * caller's parser can say what is wrong with it.
 */
export function normalizePem(text: string): string {
  const pem = (text.includes('-----BEGIN') ? text : decodeBase64(text)).replace(/\p{Zs}/gu, ' ');
  const blocks = Array.from(pem.matchAll(BLOCK), ([, label, body]) => ({
    label: label!,
    base64: body!.replace(FILLER, ''),
  }));
  // Return the text unchanged if a block is truncated or has the headers of an encrypted key. Normalising would drop
  // the truncated block, or join the header lines.
  const areAllBlocksComplete = blocks.length > 0 && blocks.length === pem.split('-----BEGIN').length - 1;
  if (!areAllBlocksComplete || blocks.some(({ base64 }) => base64.includes(':'))) return text;
  return blocks
    .map(
      ({ label, base64 }) =>
        `-----BEGIN ${label}-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`,
    )
    .join('');
}

function decodeBase64(text: string): string {
  try {
    return atob(BASE64_VALUE.exec(text.replace(FILLER, ''))?.[1] ?? '');
  } catch {
    return '';
  }
}
