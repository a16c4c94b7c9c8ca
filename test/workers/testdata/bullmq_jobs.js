// A BullMQ application. The jobs are plain, delayed, prioritized, and flows of a parent with two children, in turn.
// The worker notes a job when its event has come through the queue's stream. It reports a job that runs twice as an error.
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');
const { note, produce, report, run } = require('./jobs');

const connection = { url: process.env.REDIS_URL };

function worker() {
  const ran = new Set();
  const start = (queue, handle) => new Worker(queue, async (job) => {
    if (ran.has(`${queue} ${job.id}`)) {
      report(new Error(`job ${job.id} of ${queue} ran twice`));
    }
    ran.add(`${queue} ${job.id}`);
    return handle(job);
  }, { connection }).on('error', report).on('failed', (job, error) => report(error));

  start('parts', (job) => job.data.part);
  start('notes', async (job) => {
    const { number } = job.data;
    if (job.name === 'delayed' && Date.now() < job.timestamp + job.opts.delay) {
      throw new Error(`job ${number} ran early`);
    }
    if (job.name === 'flow') {
      const parts = Object.values(await job.getChildrenValues()).sort().join();
      if (parts !== 'a,b') {
        throw new Error(`job ${number} ran with the parts ${parts}`);
      }
    }
    return number;
  });
  new QueueEvents('notes', { connection, lastEventId: '0' }).on('error', report).on('completed', ({ returnvalue }) => note(returnvalue));
}

function producer() {
  const queue = new Queue('notes', { connection }).on('error', report);
  const flows = new FlowProducer({ connection }).on('error', report);
  const children = ['a', 'b'].map((part) => ({ name: 'part', queueName: 'parts', data: { part } }));
  produce(
    (data) => queue.add('plain', data),
    (data) => queue.add('delayed', data, { delay: 200 }),
    (data) => queue.add('prioritized', data, { priority: 1 + data.number % 5 }),
    (data) => flows.add({ name: 'flow', queueName: 'notes', data, children }),
  );
}

run({ producer, worker });
