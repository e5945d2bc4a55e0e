export { runCommandLine, type Host } from './run.ts';
