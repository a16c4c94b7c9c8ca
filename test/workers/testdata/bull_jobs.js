// A Bull application. The jobs are plain, delayed and prioritized, in turn.
const Queue = require('bull');
const { note, produce, report, run } = require('./jobs');

const queue = new Queue('notes', process.env.REDIS_URL).on('error', report).on('failed', (job, error) => report(error));

run({
  producer: () => produce(
    (data) => queue.add(data),
    (data) => queue.add(data, { delay: 200 }),
    (data) => queue.add(data, { priority: 1 + data.number % 5 }),
  ),
  worker: () => queue.process(async (job) => note(job.data.number)),
});
