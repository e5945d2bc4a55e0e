export { type ClusterAudit, clusterAuditSchema } from './audit-schema.ts';
export { CSV_HEADER, formatAuditAsCsv } from './csv.ts';
export { recordIncidentChanges } from './incidents.ts';
export { type Period, resolveReportPeriod } from './periods.ts';
export { readClusterAudit } from './read-cluster-audit.ts';
