// A BullMQ application: jobs.js producer|worker. For each line of input the producer sends one job, and prints the line once the job is accepted.
// The jobs are plain, delayed, prioritized, and flows of a parent with two children, in turn.
// The worker notes a job when its event has come through the queue's stream. It reports a job that runs twice as an error.
const fs = require('fs');
const readline = require('readline');
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');

const connection = { url: process.env.REDIS_URL };
const report = (error) => console.error(error.message);
const note = (number) => fs.appendFileSync(process.env.DONE_FILE, `${number}\n`);

function work() {
  const ran = new Set();
  const start = (queue, run) => new Worker(queue, async (job) => {
    if (ran.has(`${queue} ${job.id}`)) {
      report(new Error(`job ${job.id} of ${queue} ran twice`));
    }
    ran.add(`${queue} ${job.id}`);
    return run(job);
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

async function produce() {
  const queue = new Queue('notes', { connection }).on('error', report);
  const flows = new FlowProducer({ connection }).on('error', report);
  const children = ['a', 'b'].map((part) => ({ name: 'part', queueName: 'parts', data: { part } }));
  const kinds = [
    (data) => queue.add('plain', data),
    (data) => queue.add('delayed', data, { delay: 200 }),
    (data) => queue.add('prioritized', data, { priority: 1 + data.number % 5 }),
    (data) => flows.add({ name: 'flow', queueName: 'notes', data, children }),
  ];
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const number = Number(line);
    for (;;) {
      try {
        await kinds[number % kinds.length]({ number });
        break;
      } catch (error) { // the job was not accepted
        report(error);
      }
    }
    console.log(number);
  }
}

({ producer: produce, worker: work })[process.argv[2]]();
