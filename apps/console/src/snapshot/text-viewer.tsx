import { Button, Group, Stack, Text } from '@mantine/core';
import { useMemo, useState } from 'react';
import { CopyToClipboardButton } from '../ui/command.tsx';
import { formatBytes } from '../ui/format.ts';
import { truncateText, escapeInvisibleCharacters } from '../ui/printable.ts';

interface TextViewerProps {
  readonly text: string;
  /** The key that the text belongs to. If given, a Save button names the file after its last path segment. */
  readonly name?: string;
  /** The content to download if the value is binary. */
  readonly bytes?: Uint8Array<ArrayBuffer> | undefined;
}

/** Shows a value from etcd. A long one is truncated until the user expands it. */
export function TextViewer({ text, name, bytes }: TextViewerProps) {
  const [isExpanded, setExpanded] = useState(false);
  const truncatedText = useMemo(() => truncateText(text), [text]);
  const isTruncated = truncatedText.length < text.length && !isExpanded;
  return (
    <Stack gap="xs">
      <pre className="text" tabIndex={0} aria-label="Text">
        <HighlightedYaml text={escapeInvisibleCharacters(isTruncated ? truncatedText : text)} />
      </pre>
      <Group gap="xs">
        {isTruncated && (
          <>
            <Text size="sm">Showing the start of {formatBytes(text.length)}.</Text>
            <Button size="xs" variant="default" onClick={() => setExpanded(true)}>
              Show all
            </Button>
          </>
        )}
        <CopyToClipboardButton text={text} />
        {name !== undefined && (
          <Button
            size="xs"
            variant="default"
            onClick={() => downloadFile(bytes ?? text, toFileName(name, bytes === undefined ? 'txt' : 'bin'))}
          >
            Save
          </Button>
        )}
      </Group>
    </Stack>
  );
}

/** Matches a YAML field name at the start of a line. */
const FIELD = /^((?: |- )*[\w./-]+:)(?= |$)/m;
const MAX_HIGHLIGHT_LENGTH = 50_000;

function HighlightedYaml({ text }: { readonly text: string }) {
  if (text.length > MAX_HIGHLIGHT_LENGTH) return text;
  return text.split(FIELD).map((part, at) =>
    at % 2 === 0 ? (
      part
    ) : (
      <span key={at} className="field">
        {part}
      </span>
    ),
  );
}

function toFileName(name: string, extension: string): string {
  return `${name
    .split('/')
    .at(-1)!
    .replaceAll(/[^\w.-]+/g, '_')
    .slice(0, 100)}.${extension}`;
}

/** Starts a browser download of the content. */
export function downloadFile(content: BlobPart, name: string): void {
  const blobUrl = URL.createObjectURL(new Blob([content]));
  Object.assign(document.createElement('a'), { href: blobUrl, download: name }).click();
  URL.revokeObjectURL(blobUrl);
}
