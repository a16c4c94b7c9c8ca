// A BullMQ worker that also sends ten jobs a second. Each job prints "done".
const { Queue, Worker } = require('bullmq');
const { setTimeout: sleep } = require('timers/promises');

const sentinels = process.env.SENTINELS.split(' ').map((host) => ({ host, port: 26379 }));
const connection = { name: 'mymaster', sentinels, failoverDetector: true, sentinelCommandTimeout: 500 };
const report = (error) => console.error(error.message);

new Worker('notes', async () => console.log('done'), { connection }).on('error', report);
const queue = new Queue('notes', { connection }).on('error', report);
(async () => {
  for (;;) {
    await sleep(100);
    await queue.add('note', {}, { removeOnComplete: true }).catch(report);
  }
})();
