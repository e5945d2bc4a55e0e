import * as fc from 'fast-check';
import { type Format } from '../contract/refinements.ts';

const between = (min: number, max: number): fc.Arbitrary<number> => fc.integer({ min, max });
const join = (separator: string, ...parts: fc.Arbitrary<string | number>[]): fc.Arbitrary<string> =>
  fc.tuple(...parts).map((values) => values.join(separator));

const pastDate = fc.date({ min: new Date('2002-01-01'), max: new Date('2025-01-01'), noInvalidDate: true });
const cronField = (min: number, max: number): fc.Arbitrary<string | number> =>
  fc.oneof(fc.constantFrom('*', '*/2', `${min}-${max}`, `${min},${max}`), between(min, max));
const port = between(1, 65535);
/** Only names and addresses of this machine, because a connection test connects to them. */
const host = fc.constantFrom('localhost', '127.0.0.1', '[::1]');

/** Values of the API's own string formats, written from their descriptions and not from their parsers. */
export const FORMAT_VALUES: Readonly<
  Record<Format, { readonly valid: fc.Arbitrary<string>; readonly invalid: readonly string[] }>
> = {
  'past-time': {
    valid: fc.oneof(
      fc.constant('now'),
      join('', between(0, 500), fc.constantFrom('s', 'm', 'h', 'd', ' minutes'), fc.constant(' ago')),
      pastDate.chain((date) =>
        fc.constantFrom(
          date.toISOString(),
          date.toISOString().replace('Z', '+05:45'),
          date.toISOString().slice(0, 10),
          date.toUTCString(),
          String(date.getTime()),
          String(Math.floor(date.getTime() / 1000)),
          `@${Math.floor(date.getTime() / 1000)}`,
        ),
      ),
    ),
    invalid: ['', 'yesterday', '2999-01-01', '1969-12-31', '2024-02-30', '2024-01-01T10:00'],
  },
  cron: {
    valid: join(' ', cronField(0, 59), cronField(0, 23), cronField(1, 28), cronField(1, 12), cronField(0, 6)),
    invalid: ['', '* * * *', '60 * * * *', '0 0 31 2 *'],
  },
  'time-zone': {
    valid: fc.constantFrom('UTC', ...Intl.supportedValuesOf('timeZone')),
    invalid: ['', 'Europe/Atlantis'],
  },
  'etcd-endpoint': {
    valid: join('', fc.constantFrom('', 'http://', 'https://'), join(':', host, port)),
    invalid: ['', 'ftp://localhost:2379', 'localhost:65536'],
  },
  'endpoint-pattern': {
    valid: fc.oneof(
      fc.constantFrom('*', '*.shop.svc', 'etcd-*.example.net'),
      fc.ipV4(),
      fc.ipV6(),
      join('/', fc.ipV4(), between(0, 32)),
      join('/', fc.ipV6(), between(0, 128)),
      join(':', host, port),
    ),
    invalid: ['', '10.0.*.*', '10.0.0.0/33', 'https://etcd', 'etcd:0'],
  },
};
