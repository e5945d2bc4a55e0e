import { Button, createTheme, type MantineColorsTuple } from '@mantine/core';

const teal: MantineColorsTuple = [
  '#e9f6f8',
  '#d3e9ed',
  '#a5d2da',
  '#74bac7',
  '#4ca6b6',
  '#2f98ab',
  '#1b8a9e',
  '#0b7285',
  '#075f70',
  '#034a58',
];

export const theme = createTheme({
  primaryColor: 'kloset',
  primaryShade: 7,
  colors: { kloset: teal },
  autoContrast: true,
  fontFamily: 'system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", sans-serif',
  fontFamilyMonospace: 'ui-monospace, "Cascadia Mono", Menlo, Consolas, "Noto Sans Mono", monospace',
  fontSizes: { xs: '0.75rem', sm: '0.875rem', md: '0.9375rem', lg: '1.0625rem', xl: '1.25rem' },
  defaultRadius: 'sm',
  components: {
    Button: Button.extend({ defaultProps: { fw: 500 } }),
    Notification: { defaultProps: { closeButtonProps: { 'aria-label': 'Close' } } },
  },
  headings: {
    fontWeight: '600',
    sizes: {
      h1: { fontSize: '1.375rem', lineHeight: '1.3' },
      h2: { fontSize: '1.0625rem', lineHeight: '1.4' },
      h3: { fontSize: '0.9375rem', lineHeight: '1.4' },
    },
  },
});
