import { Worker } from 'bullmq';
import { Redis } from 'ioredis';

async function handle({ name, data: event }) {
  const { cluster, clusterLabels, labels, requesters } = event.data;
  console.log(name, cluster, JSON.stringify({ clusterLabels, labels, requesters }));
}

const connection = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null });
new Worker('payments', handle, { connection });
