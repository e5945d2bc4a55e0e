import { type components } from '@etcd-kloset/client';

type Value = Pick<components['schemas']['KeyValue'], 'yaml' | 'value' | 'valueBase64' | 'masked'>;

/** Formats a Kubernetes object as YAML, text unchanged, and binary data as a hex dump. */
export function formatValue({ yaml, value, valueBase64, masked }: Value): string {
  if (valueBase64 !== undefined) return formatHexDump(valueBase64);
  return yaml ?? value ?? (masked ? '(masked)' : '');
}

/** Returns the bytes of a value that is not UTF-8 text, and undefined for any other value. */
export function decodeBinaryValue({ valueBase64 }: Value): Uint8Array<ArrayBuffer> | undefined {
  return valueBase64 === undefined
    ? undefined
    : Uint8Array.from(atob(valueBase64), (byte) => byte.charCodeAt(0));
}

const LINE_BYTES = 16;

/** Uses the layout of `hexdump -C`. */
function formatHexDump(base64: string): string {
  const binaryString = atob(base64);
  const lines: string[] = [];
  for (let lineOffset = 0; lineOffset < binaryString.length; lineOffset += LINE_BYTES) {
    const lineBytes = binaryString.slice(lineOffset, lineOffset + LINE_BYTES);
    const hex = Array.from(lineBytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
    const hexOffsetText = lineOffset.toString(16).padStart(8, '0');
    lines.push(`${hexOffsetText}  ${hex.padEnd(3 * LINE_BYTES)} ${lineBytes.replaceAll(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}
