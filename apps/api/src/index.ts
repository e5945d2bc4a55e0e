export { startApi } from './api.ts';
export { apiModule } from './api.module.ts';
