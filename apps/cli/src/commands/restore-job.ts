import { defineCommand } from './command.ts';

export const restoreJobOptions = {} as const;

export const restoreJob = defineCommand({
  name: 'restore-job',
  about: 'do one task of a RestoreRun; the controller starts this command in a Job',
  arguments: [{ name: '<task>', about: 'the task, as JSON', completes: 'nothing' }],
  options: restoreJobOptions,
  examples: [{ what: 'as the controller starts it', line: 'restore-job TASK' }],
  load: async () => (await import('../actions/restore-job.ts')).runRestoreJob,
});
