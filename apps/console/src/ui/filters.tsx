import { NativeSelect } from '@mantine/core';
import { useSearchParams } from 'wouter';

/**
 * Reads and writes a page's filters, which are kept in the URL. Setting an empty value removes the filter.
 */
export function useUrlFilters() {
  const [searchParams, setSearchParams] = useSearchParams();
  return {
    get: (name: string): string => searchParams.get(name) ?? '',
    set: (changes: Readonly<Record<string, string | null>>, { replace = true } = {}): void =>
      setSearchParams(
        (before) => {
          const nextParams = new URLSearchParams(before);
          for (const [name, value] of Object.entries(changes)) {
            if (value === null || value === '') nextParams.delete(name);
            else nextParams.set(name, value);
          }
          return nextParams;
        },
        { replace },
      ),
  };
}

interface FilterProps {
  readonly name: string;
  readonly label: string;
  /** The label of the option that clears the filter. */
  readonly noFilterLabel: string;
  readonly options: readonly (readonly [value: string, label: string])[];
}

/** A drop-down filter. It uses the native select, which renders quickly and works well on phones. */
export function FilterSelect({ name, label, noFilterLabel, options }: FilterProps) {
  const filters = useUrlFilters();
  return (
    <NativeSelect
      label={label}
      data={[['', noFilterLabel], ...options].map(([value, label]) => ({ value, label }))}
      value={filters.get(name)}
      // Changing a filter returns to the first page.
      onChange={({ currentTarget }) => filters.set({ [name]: currentTarget.value, cursor: null })}
      miw={150}
    />
  );
}
