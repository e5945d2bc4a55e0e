/** Source code that shifts `Date`. Node.js preloads it in every thread of the program. */
const dateShiftSource = (ms: number): string => `
  const Real = Date;
  globalThis.Date = class extends Real {
    constructor(...given) {
      if (given.length === 0) super(Real.now() + ${ms});
      else super(...given);
    }
    static now() {
      return Real.now() + ${ms};
    }
  };`;

/** Returns environment variables that make a command's clock run `ms` milliseconds ahead. */
export function clockAheadEnvironment(ms: number): NodeJS.ProcessEnv {
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(dateShiftSource(ms))}` };
}
