/** Maps times in milliseconds to horizontal pixel positions, and back. */
export interface TimeScale {
  toX(time: number | string): number;
  toTime(x: number): number;
}

export function createTimeScale(since: number, until: number, width: number): TimeScale {
  return {
    toX: (time) => Math.min(width, Math.max(0, ((+new Date(time) - since) / (until - since)) * width)),
    toTime: (x) => since + (x / width) * (until - since),
  };
}

const STEP_MINUTES = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880, 10_080, 20_160];

/** Chooses at most `maxTickCount` round times for the labels of an axis. `zoneOffsetMinutes` is the display zone, in minutes east of UTC. */
export function chooseTicks(
  since: number,
  until: number,
  maxTickCount: number,
  zoneOffsetMinutes: number,
): number[] {
  const tickIntervalMs =
    60_000 * (STEP_MINUTES.find((minutes) => minutes * 60_000 * maxTickCount >= until - since) ?? 43_200);
  const zoneOffsetMs = zoneOffsetMinutes * 60_000;
  const tickTimesMs: number[] = [];
  for (
    let tick = Math.ceil((since + zoneOffsetMs) / tickIntervalMs) * tickIntervalMs - zoneOffsetMs;
    tick < until;
    tick += tickIntervalMs
  )
    tickTimesMs.push(tick);
  return tickTimesMs;
}
