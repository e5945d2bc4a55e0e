import { TextInput } from '@mantine/core';
import { useEffect, useRef, useState } from 'react';

interface DateInputProps {
  readonly label: string;
  /** A day such as `2026-11-24`, or nothing. */
  readonly value: string | undefined;
  readonly error?: string | undefined;
  /** Called only with a whole date, or with an empty text. */
  readonly onChange: (day: string) => void;
}

/** A browser reports every digit of a year as a date, and starts again if the field's value is set meanwhile. */
export function DateInput({ label, value = '', error, onChange }: DateInputProps) {
  const ref = useRef<HTMLInputElement>(null);
  const [isInvalid, setInvalid] = useState(false);
  useEffect(() => {
    if (ref.current !== document.activeElement) ref.current!.value = value;
  }, [value]);
  return (
    <TextInput
      ref={ref}
      type="date"
      min="1970-01-01"
      max="9999-12-31"
      label={label}
      error={isInvalid ? 'Enter a whole date since 1970.' : error}
      onChange={({ currentTarget }) => {
        if (!currentTarget.validity.valid) return;
        setInvalid(false);
        onChange(currentTarget.value);
      }}
      onBlur={({ currentTarget }) => {
        const { valid } = currentTarget.validity;
        setInvalid(!valid);
        // A field whose last part was deleted reports no change.
        if (valid && currentTarget.value === '') onChange('');
      }}
      w={170}
    />
  );
}
