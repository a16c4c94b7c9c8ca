// Runs the test suite that a library ships, as it is: suite.js library host port [prefix].
'use strict';
const Mocha = require('mocha');

const [library, host, port, prefix] = process.argv.slice(2);
const mocha = new Mocha({ reporter: 'dot', timeout: 10000 });
const tests = (name) => require.resolve(`${name}/package.json`).replace('package.json', 'test');

// For suites that know only localhost:6379: the clients of their node-redis 0.8 go to our server, and to database db if there is one.
// Returns a list that these clients are added to.
function redirect(name, db) {
  const redis = require(require.resolve('redis', { paths: [require.resolve(name)] }));
  const create = redis.createClient, clients = [];
  redis.createClient = () => {
    const client = create(+port, host);
    if (db) client.select(db);
    clients.push(client);
    return client;
  };
  return clients;
}

// Each returns how many tests there are at least: fewer are no suite.
const libraries = {
  // Its runner also wants a MongoDB, so this is the part for Redis.
  acl() {
    mocha.suite.emit('pre-require', globalThis, null, mocha);
    const Acl = require('acl');
    const client = require('redis').createClient(port, host);
    describe('Redis', function () {
      before(function () {
        this.backend = new Acl.redisBackend(client, prefix);
      });
      for (const file of ['tests', 'backendtests']) {
        for (const add of Object.values(require(`${tests('acl')}/${file}`))) add();
      }
    });
    return 100;
  },

  // Without express.js, which starts a program that is not in the package, and without a test that only the default port passes.
  'express-redis-cache'() {
    Object.assign(process.env, { EX_RE_CA_HOST: host, EX_RE_CA_PORT: port, EX_RE_CA_PREFIX: prefix });
    for (const file of ['ExpressRedisCache', 'add', 'del', 'expire', 'get', 'route']) {
      mocha.addFile(`${tests('express-redis-cache')}/${file}.js`);
    }
    mocha.grep('property port which is a number').invert();
    return 50;
  },

  // Written for Jest and for localhost:6379.
  launchdarkly() {
    const suite = `${tests('launchdarkly-node-server-sdk-redis')}s/redis_stores-test.js`;
    const redis = require(require.resolve('redis', { paths: [suite] }));
    const create = redis.createClient;
    redis.createClient = (options) => create({ ...options, url: `redis://${host}:${port}` });
    mocha.suite.on('pre-require', (context) => {
      Object.assign(context, { expect: require('expect').expect, beforeAll: context.before, afterAll: context.after });
    });
    mocha.addFile(suite);
    return 50;
  },

  // It uses databases 0 and 15, one key at a time.
  leaderboard() {
    redirect(library);
    mocha.addFile(`${tests(library)}/leaderboard.js`);
    return 47;
  },

  // Without the four tests that want a TTL read within a few seconds.
  'agoragames-leaderboard'() {
    const clients = redirect(library, 1);
    const spec = require.resolve(`${library}/spec/spec_helper.js`).replace('spec_helper.js', '');
    require('coffee-script/register');
    require(`${spec}spec_helper.js`);
    for (const kind of ['reverse_competition_ranking_', 'reverse_tie_ranking_', 'competition_ranking_', 'tie_ranking_', '']) {
      mocha.addFile(`${spec}${kind}leaderboard_spec.coffee`);
    }
    // The suite empties the database after each test, on another connection, and waits neither for that nor for the test's last commands.
    // On any server they could overtake each other, so each is given the time to end.
    const settle = async () => {
      for (let busy; (busy = clients.find((c) => !c.closing && c.command_queue.length + c.offline_queue.length));) {
        await new Promise((answered) => busy.ping(answered));
      }
    };
    mocha.suite.on('suite', (suite) => suite.afterEach(settle)); // before the suite's own hook
    mocha.suite.afterEach(settle); // and after it
    mocha.grep(/should (set an )?expire/).invert();
    return 80;
  },
};

const least = libraries[library]();
const run = mocha.run((failures) => {
  console.log(`${run.stats.passes} passed, ${run.stats.pending} pending`);
  process.exit(failures || run.stats.passes < least ? 1 : 0);
});
