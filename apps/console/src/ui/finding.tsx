import { type ReactNode } from 'react';
import { withoutApiAdvice } from './api-messages.ts';
import { asSentence } from './format.ts';
import { InlineCode } from './inline-code.tsx';
import { Status, type Tone, TONE_COLORS } from './status.tsx';

export interface FindingProps {
  readonly tone: Tone;
  readonly title: string;
  /** Follows the title, in a lighter colour. */
  readonly note?: ReactNode;
  readonly message: string;
  /** What the user should do about the finding. */
  readonly advice?: string | undefined;
  /** Emphasises the advice as the first thing to do. */
  readonly isNextStep?: boolean;
  /** A command that follows the advice. */
  readonly command?: ReactNode;
  /** Buttons and links. */
  readonly children?: ReactNode;
}

/** A problem or a result, with its status, reason and action on separate lines. */
export function Finding({
  tone,
  title,
  note,
  message,
  advice,
  isNextStep = false,
  command,
  children,
}: FindingProps) {
  return (
    <div className="finding long" style={{ borderColor: TONE_COLORS[tone] }}>
      <div>
        <strong>
          <Status tone={tone}>{title}</Status>
        </strong>{' '}
        {note && <span className="dim small note">{note}</span>}
      </div>
      <div>
        <InlineCode text={asSentence(message)} />
      </div>
      {advice !== undefined && (
        <div className={isNextStep ? undefined : 'dim'}>
          {isNextStep && <strong>Next step: </strong>}
          <InlineCode text={withoutApiAdvice(advice)} />
          {command}
        </div>
      )}
      {children && <div className="finding-actions">{children}</div>}
    </div>
  );
}
