// What the Node.js applications share. Each runs as: node NAME_jobs.js producer|worker.
const fs = require('fs');
const readline = require('readline');

const report = (error) => console.error(error.message);
const note = (number) => fs.appendFileSync(process.env.DONE_FILE, `${number}\n`);

// produce sends one job for each line of input, and prints the line once the job is accepted. The senders take turns.
async function produce(...senders) {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const number = Number(line);
    for (;;) {
      try {
        await senders[number % senders.length]({ number });
        break;
      } catch (error) { // the job was not accepted
        report(error);
      }
    }
    console.log(number);
  }
}

module.exports = { note, produce, report, run: (roles) => roles[process.argv[2]]() };
