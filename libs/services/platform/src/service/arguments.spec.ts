import { parseArguments, formatUsage, UsageError } from './run-service.ts';

describe('the arguments of a service', () => {
  it('are a configuration file or a request for help', () => {
    expect(parseArguments([])).toEqual({ config: undefined, help: false });
    expect(parseArguments(['--config', 'a.yaml'])).toEqual({ config: 'a.yaml', help: false });
    expect(parseArguments(['-c', 'a.yaml', '-h'])).toEqual({ config: 'a.yaml', help: true });
    expect(formatUsage('chunk-worker')).toContain('Usage: chunk-worker [--config FILE]');
  });

  it.each([['--confg', 'x'], ['file'], ['--config']])('are rejected otherwise: %s', (...argv) => {
    expect(() => parseArguments(argv)).toThrow(UsageError);
  });
});
