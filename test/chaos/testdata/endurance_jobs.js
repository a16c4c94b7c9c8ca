// A BullMQ application that keeps only its latest jobs and events. The jobs are plain, delayed and prioritized, in turn.
const { Queue, Worker } = require('bullmq');
const { setTimeout: sleep } = require('timers/promises');
const { note, produce, report, run } = require('../../workers/testdata/jobs');

const connection = { url: process.env.REDIS_URL };

function producer() {
  const queue = new Queue('notes', { connection, streams: { events: { maxLen: 500 } } }).on('error', report);
  const sender = (options) => async (data) => {
    await sleep(100); // also paces the retries
    await queue.add('note', data, { removeOnComplete: 100, ...options });
  };
  produce(sender({}), sender({ delay: 200 }), sender({ priority: 1 }));
}

// Successive faults may interrupt the same job.
const worker = () => new Worker('notes', async (job) => note(job.data.number), { connection, concurrency: 4, maxStalledCount: 10 })
  .on('error', report).on('failed', (job, error) => report(error));

run({ producer, worker });
