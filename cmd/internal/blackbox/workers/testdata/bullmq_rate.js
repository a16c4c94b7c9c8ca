// Adds jobs to one BullMQ queue while a worker does them: bullmq_rate.js url queue jobs concurrency. It prints the seconds until all are completed.
const { Queue, Worker } = require('bullmq');

const [url, name] = process.argv.slice(2);
const [jobs, concurrency] = process.argv.slice(4).map(Number);

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function main() {
  const queue = new Queue(name, { connection: { url } }).on('error', fail);
  const worker = new Worker(name, async () => {}, { connection: { url }, concurrency }).on('error', fail).on('failed', (job, error) => fail(error));
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

  const began = performance.now();
  let added = 0, completed = 0;
  worker.on('completed', () => {
    if (++completed === jobs) {
      console.log((performance.now() - began) / 1000);
      process.exit(0);
    }
  });
  await Promise.all(Array.from({ length: concurrency }, async () => {
    while (added < jobs) {
      await queue.add('plain', { number: added++ });
    }
  }));
}

main().catch(fail);
