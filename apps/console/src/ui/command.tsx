import { Button, CopyButton } from '@mantine/core';

/** Placeholders that the user has to replace before running a command. */
const PLACEHOLDER =
  /(\b(?:STORE|RESTORED|ONE_NODE|NODE|HOST[123]|ENDPOINTS|ACCESS_KEY_FILE|CREDENTIALS_FILE)\b|…)/;

/** Only operators see the address of a store. The commands of other users have a placeholder. */
export function isCompleteCommand(command: string): boolean {
  return !command.includes(' --store STORE ');
}

interface CommandProps {
  /** One command per line. */
  readonly text: string;
  /** The accessible name, for screen readers. */
  readonly label?: string;
}

/** Shell commands with a Copy button. */
export function Command({ text, label = 'Command' }: CommandProps) {
  return (
    <div className="command">
      <pre tabIndex={0} aria-label={label}>
        {text.split('\n').map((line, at) => (
          <div key={at} className="line">
            {/* Lines wrap only at spaces, so a flag is never split at its hyphens. */}
            {line
              .split(/(\s)/)
              .map((word, index) =>
                index % 2 === 0 ? <span key={index}>{highlightPlaceholders(word)}</span> : word,
              )}
          </div>
        ))}
      </pre>
      <CopyToClipboardButton text={text} />
    </div>
  );
}

function highlightPlaceholders(word: string) {
  return word.split(PLACEHOLDER).map((part, at) => (at % 2 === 0 ? part : <mark key={at}>{part}</mark>));
}

export function CopyToClipboardButton({
  text,
  label = 'Copy',
}: {
  readonly text: string;
  readonly label?: string;
}) {
  // Browsers offer the clipboard API only over HTTPS and on localhost.
  if (!('clipboard' in navigator)) return undefined;
  return (
    <CopyButton value={text} timeout={2000}>
      {({ copied, copy }) => (
        <Button size="xs" variant="default" onClick={copy} flex="none">
          {copied ? 'Copied' : label}
        </Button>
      )}
    </CopyButton>
  );
}
