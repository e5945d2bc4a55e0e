/*
 * `npm run test:extended` repeats every test file that calls one of these functions, with its further cases. A case
 * belongs there only if a quicker test in `.ci/run` fails for the same fault.
 */

export function isExtendedRun(): boolean {
  return Reflect.get(globalThis, 'isExtended') === true;
}

/** Returns the cases in the extended run, and none otherwise: `it.each([first, ...extendedCases([second, third])])`. */
export function extendedCases<Case>(cases: readonly Case[]): readonly Case[] {
  return isExtendedRun() ? cases : [];
}
