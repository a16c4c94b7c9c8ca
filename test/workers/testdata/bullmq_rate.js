// Adds jobs to one BullMQ queue while workers do them: bullmq_rate.js url queue jobs clients concurrency.
// It prints a line when it is connected, and then the seconds until all jobs are completed.
const { Queue, Worker } = require('bullmq');

const [url, name] = process.argv.slice(2);
const [jobs, clients, concurrency] = process.argv.slice(4).map(Number);

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function main() {
  const many = (n, make) => Array.from({ length: n }, make);
  const queues = many(clients, () => new Queue(name, { connection: { url } }).on('error', fail));
  const workers = many(clients, () => new Worker(name, async () => {}, { connection: { url }, concurrency }).on('error', fail));
  await Promise.all([...queues, ...workers].map((client) => client.waitUntilReady()));

  console.log('ready');
  const began = performance.now();
  let added = 0, completed = 0;
  for (const worker of workers) {
    worker.on('failed', (job, error) => fail(error)).on('completed', () => {
      if (++completed === jobs) {
        console.log((performance.now() - began) / 1000);
        process.exit(0);
      }
    });
  }
  await Promise.all(queues.flatMap((queue) => many(concurrency, async () => {
    while (added < jobs) {
      await queue.add('plain', { number: added++ });
    }
  })));
}

main().catch(fail);
