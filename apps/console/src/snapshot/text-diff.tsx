import { Button, Text } from '@mantine/core';
import { structuredPatch } from 'diff';
import { useMemo, useState } from 'react';
import { formatCount } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';

/** Without a timeout, diffing two large and very different texts takes minutes. */
const DIFF_TIMEOUT_MS = 1000;
const SHOWN_LINES = 1000;

/** A unified diff with three lines of context. */
export function TextDiff({ before, after }: { readonly before: string; readonly after: string }) {
  const [isExpanded, setExpanded] = useState(false);
  const hunks = useMemo(
    () =>
      structuredPatch('', '', before, after, undefined, undefined, { context: 3, timeout: DIFF_TIMEOUT_MS })
        ?.hunks,
    [before, after],
  );
  if (hunks === undefined)
    return <Text size="sm">The two versions are too large and too different to compare in the browser.</Text>;
  if (hunks.length === 0) return <Text size="sm">There are no differences in the visible fields.</Text>;
  const lines = hunks.flatMap((hunk, at) => [
    ...(at === 0 && hunk.newStart === 1 ? [] : ['@']),
    ...hunk.lines.filter((line) => !line.startsWith('\\')),
  ]);
  return (
    <pre className="text" tabIndex={0} aria-label="Diff">
      {(isExpanded ? lines : lines.slice(0, SHOWN_LINES)).map((line, at) => (
        <span key={at} className={`line ${KINDS[line[0]!] ?? ''}`}>
          {line === '@' ? '⋯' : escapeInvisibleCharacters(line)}
          {'\n'}
        </span>
      ))}
      {!isExpanded && lines.length > SHOWN_LINES && (
        <Button size="xs" variant="default" onClick={() => setExpanded(true)}>
          Show {formatCount(lines.length - SHOWN_LINES)} more lines
        </Button>
      )}
    </pre>
  );
}

const KINDS: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed', '@': 'gap' };
