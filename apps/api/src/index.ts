export { startApi } from './api.ts';
export { createApiModule } from './api.module.ts';
