/**
 * The answer of a probe. `unknown` means that the probe could not find out. It never permits a destructive step, passes a
 * required check, or is reported as `no`.
 */
export type Probe =
  | { readonly answer: 'yes' }
  | { readonly answer: 'no' }
  | { readonly answer: 'unknown'; readonly reason: string };
