export { type DrillReport, isDrillReport, listDrillReports, readNewestReports } from './drill-report.ts';
export { type DrillTools, findDrillTools } from './drill-tools.ts';
export { drillSnapshot, type DrillResult } from './drill.ts';
export { decryptOutput } from './drill-output.ts';
