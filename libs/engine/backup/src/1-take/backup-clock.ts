/**
 * Returns the host's clock without any step backwards. A backup compares its clock with the store's only at its start. After
 * such a step, the snapshot would be dated too early, and a restore to a time would include later writes.
 */
export function startBackupClock(): () => Date {
  const [startedAtMs, startedAtUptimeMs] = [Date.now(), performance.now()];
  // The uptime alone would omit the time for which the host was suspended.
  return () => new Date(Math.max(Date.now(), startedAtMs + performance.now() - startedAtUptimeMs));
}
