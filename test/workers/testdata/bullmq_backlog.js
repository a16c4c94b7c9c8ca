// Takes one BullMQ queue through a backlog: bullmq_backlog.js url queue jobs. It prints each phase, and fails at the first error.
const assert = require('node:assert/strict');
const { Queue, Worker } = require('bullmq');

const [url, name] = process.argv.slice(2);
const jobs = Number(process.argv[4]);
const queue = new Queue(name, { connection: { url } }).on('error', fail);

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function add(count, opts) {
  for (let first = 0; first < count; first += 1000) {
    await queue.addBulk(Array.from({ length: Math.min(1000, count - first) }, (_, i) => ({ name: 'plain', data: { number: first + i }, opts })));
  }
}

// run works until so many jobs are completed. Each job must run once.
async function run(count) {
  const runs = new Array(count).fill(0);
  const worker = new Worker(name, async (job) => { runs[job.data.number]++; }, { connection: { url }, concurrency: 32 });
  worker.on('error', fail).on('failed', (job, error) => fail(error));
  let completed = 0;
  await new Promise((done) => worker.on('completed', () => ++completed === count && done()));
  await worker.close();
  assert.equal(runs.filter((n) => n !== 1).length, 0, 'some jobs have not run exactly once');
}

async function phase(title, counts, work) {
  const began = performance.now();
  await work();
  const got = await queue.getJobCounts('wait', 'active', 'completed', 'failed');
  assert.deepEqual(got, { wait: 0, active: 0, completed: 0, failed: 0, ...counts });
  console.log(`${title}: ${((performance.now() - began) / 1000).toFixed(1)} s`);
}

async function main() {
  await phase('add', { wait: jobs }, () => add(jobs));
  await phase('run', { completed: jobs }, () => run(jobs));
  // The script that completes this job also removes all earlier jobs.
  await phase('trim', { completed: 1 }, () => add(1, { removeOnComplete: { count: 1 } }).then(() => run(1)));
  await phase('add again', { wait: jobs, completed: 1 }, () => add(jobs));
  await phase('drain', { completed: 1 }, () => queue.drain());
  await queue.close();
}

main().catch(fail);
