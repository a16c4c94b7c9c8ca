// A BullMQ application: jobs.js producer|worker|listener. For each line of input the producer sends one job, and prints the line once the job is accepted.
// The jobs are plain, delayed, prioritized, and flows of a parent with two children, in turn.
// The worker notes a job when it runs. The listener is a worker that notes a job when its event has come through the queue's stream.
const fs = require('fs');
const readline = require('readline');
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');

const connection = { url: process.env.REDIS_URL };
const report = (error) => console.error(error.message);
const note = (number) => fs.appendFileSync(process.env.DONE_FILE, `${number}\n`);

function work(ran) {
  new Worker('parts', async (job) => job.data.part, { connection }).on('error', report);
  new Worker('notes', async (job) => {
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
    ran(number);
    return number;
  }, { connection }).on('error', report).on('failed', (job, error) => report(error));
}

function listen() {
  work(() => {});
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

({ producer: produce, worker: () => work(note), listener: listen })[process.argv[2]]();
