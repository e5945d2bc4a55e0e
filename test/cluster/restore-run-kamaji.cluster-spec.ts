import { createKamajiShape } from './support/chart-shapes.ts';
import { describeLostQuorum } from './support/lost-quorum-scenario.ts';

describe('an etcd with the shape of the chart kamaji-etcd', () => describeLostQuorum(createKamajiShape));
