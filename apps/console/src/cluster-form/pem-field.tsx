import { decodeText } from '@etcd-kloset/errors';
import { Group, Button, FileButton, Stack, Textarea } from '@mantine/core';

interface PemFieldProps {
  readonly label: string;
  /** The file's usual path on a kubeadm host. */
  readonly example: string;
  readonly value: string;
  readonly error: string | undefined;
  /** Whether the API already holds a value. It never returns that value. */
  readonly isStored: boolean;
  readonly onChange: (pem: string) => void;
  readonly onRemove: () => void;
}

/** A certificate or a private key, pasted or uploaded. */
export function PemField({
  label,
  example: examplePath,
  value,
  error,
  isStored,
  onChange,
  onRemove,
}: PemFieldProps) {
  return (
    <Stack gap={6}>
      <Textarea
        label={label}
        placeholder={isStored ? 'Stored. Leave empty to keep it.' : `Paste the contents of ${examplePath}`}
        rows={4}
        spellCheck={false}
        autoComplete="off"
        classNames={{ input: 'pem' }}
        value={value}
        error={error}
        onChange={(event) => onChange(event.currentTarget.value)}
      />
      <Group gap="xs">
        <FileButton
          onChange={(file) =>
            void file?.arrayBuffer().then((bytes) => onChange(decodeText(new Uint8Array(bytes))))
          }
        >
          {(props) => (
            <Button {...props} size="compact-xs" variant="default" aria-label={`Upload file: ${label}`}>
              Upload file
            </Button>
          )}
        </FileButton>
        {isStored && (
          <Button
            size="compact-xs"
            variant="default"
            aria-label={`Remove stored: ${label}`}
            onClick={onRemove}
          >
            Remove stored
          </Button>
        )}
      </Group>
    </Stack>
  );
}
