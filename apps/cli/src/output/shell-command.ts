export { shellCommand } from '@etcd-kloset/pipeline';
