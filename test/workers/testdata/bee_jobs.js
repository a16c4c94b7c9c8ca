// A bee-queue application. It does not call checkStalledJobs, so a job that a worker has taken and dropped stays undone.
const Queue = require('bee-queue');
const { note, produce, report, run } = require('./jobs');

const queue = new Queue('notes', { redis: { url: process.env.REDIS_URL } }).on('error', report).on('failed', (job, error) => report(error));

run({
  producer: () => produce((data) => queue.createJob(data).save()),
  worker: () => queue.process(async (job) => note(job.data.number)),
});
