import { jest } from '@jest/globals';
import { startBackupClock } from './backup-clock.ts';

afterEach(() => jest.restoreAllMocks());

it.each([
  ['ignores a step backwards', -240_000, 1_000_050],
  ['follows a step forwards, as after a suspension', 240_000, 1_240_050],
])("a backup's clock %s", (_name, stepMs, expectedMs) => {
  const host = { timeMs: 1_000_000, uptimeMs: 7 };
  jest.spyOn(Date, 'now').mockImplementation(() => host.timeMs);
  jest.spyOn(performance, 'now').mockImplementation(() => host.uptimeMs);
  const now = startBackupClock();
  host.timeMs += 50 + stepMs;
  host.uptimeMs += 50;
  expect(+now()).toBe(expectedMs);
});
