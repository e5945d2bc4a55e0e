export { shellCommand } from '@etcd-kloset/errors';
