export { type DrillReport, isDrillReport, listDrillReports, readNewestReports } from './drill-report.ts';
export { type DrillTools, findDrillTools } from './find-etcd-programs.ts';
export { drillSnapshot, type DrillResult, isDrillFailure } from './drill.ts';
export { decryptProbeOutput } from './encrypt-probe-output.ts';
export { recordTestRestore } from './save-report.ts';
export { disableAuthAndReadRows } from './verify-restored-data.ts';
export type { DrillOptions } from './drill.ts';
