import { Group, Modal } from '@mantine/core';
import { type ReactNode } from 'react';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  /** The main button. It stays visible while the content scrolls. */
  readonly action?: ReactNode;
  readonly children: ReactNode;
}

export function Dialog({ title, onClose, action, children }: DialogProps) {
  return (
    <Modal
      opened
      onClose={onClose}
      size="xl"
      title={title}
      closeButtonProps={{ 'aria-label': 'Close' }}
      // Without this role, assistive technology would take the dialog's header for the page's banner.
      attributes={{ header: { role: 'presentation' } }}
    >
      {children}
      {action && <Group className="dialog-actions">{action}</Group>}
    </Modal>
  );
}
