// The example in the README of coffee-resque, which ships no tests, with three workers: resque.js host port.
'use strict';
const assert = require('assert/strict');
const { promisify } = require('util');
const Resque = require('coffee-resque');

const [host, port] = process.argv.slice(2);
const connect = () => Resque.connect({ host, port: +port, timeout: 20 });
const call = (object, method, ...args) => promisify(object[method]).apply(object, args);
const jobs = {
  add: (a, b, callback) => callback(a + b),
  fail: (text, callback) => callback(new Error(text)),
};

async function main() {
  const count = 100, sums = [], errors = [], resque = connect();
  const ask = (...command) => call(resque.redis, ...command);
  for (let i = 0; i < 3; i++) {
    const worker = connect().worker('math', jobs);
    worker.name = `worker-${i}`;
    worker.on('success', (_worker, _queue, _job, sum) => sums.push(sum));
    worker.on('error', (error) => errors.push(error.message));
    worker.start();
  }
  await call(resque, 'enqueue', 'math', 'fail', ['on purpose']);
  for (let n = 0; n < count; n++) await call(resque, 'enqueue', 'math', 'add', [n, 1]);
  while (+await ask('get', 'resque:stat:processed') < count || !await ask('llen', 'resque:failed')) {
    await new Promise((next) => setTimeout(next, 20));
  }

  assert.deepEqual(sums.sort((a, b) => a - b), Array.from({ length: count }, (_, n) => n + 1));
  assert.deepEqual(errors, ['on purpose']);
  assert.deepEqual((await ask('lrange', 'resque:failed', 0, -1)).map((f) => JSON.parse(f).payload.args), [['on purpose']]);
  assert.equal(await ask('llen', 'resque:queue:math'), 0);
  console.log(`${count} jobs done once, 1 failed`);
}

main().then(() => process.exit(0));
