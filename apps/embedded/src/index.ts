export { runAllServices } from './run.ts';
