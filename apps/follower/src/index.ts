export { createFollowerModule } from './follower.module.ts';
