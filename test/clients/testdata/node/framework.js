// Uses a library as its makers set it: framework.js cache-manager|connect-redis host port name.
'use strict';
const assert = require('node:assert/strict');
const http = require('node:http');

const [mode, host, port, name] = process.argv.slice(2);
const url = `redis://${host}:${port}`;

const libraries = {
  async 'cache-manager'() {
    const { createCache } = require('cache-manager');
    const { Keyv } = require('keyv');
    const { default: KeyvRedis } = require('@keyv/redis');
    const store = new Keyv({ store: new KeyvRedis(url) });
    store.on('error', (e) => assert.fail(e));
    const cache = createCache({ stores: [store] });
    const many = Array.from({ length: 100 }, (_, i) => ({ key: `${name}:${i}`, value: i, ttl: 100000 }));
    const keys = many.map((e) => e.key);
    await cache.mset(many);
    assert.deepEqual(await cache.mget(keys), many.map((e) => e.value));
    await cache.mdel(keys);
    assert.deepEqual(await cache.mget(keys), keys.map(() => undefined));
    await cache.mset(many);
    await cache.clear();
    assert.equal(await cache.get(keys[0]), undefined);
  },

  async 'connect-redis'() {
    const session = require('express-session');
    const { RedisStore } = require('connect-redis');
    const client = require('redis').createClient({ url });
    await client.connect();
    const store = new RedisStore({ client });
    const serve = session({ store, secret: name, resave: false, saveUninitialized: true });
    const server = http.createServer((req, res) =>
      serve(req, res, () => {
        req.session.visits = (req.session.visits || 0) + 1;
        res.end(String(req.session.visits));
      }),
    );
    await new Promise((done) => server.listen(0, '127.0.0.1', done));
    const visit = (headers = {}) => fetch(`http://127.0.0.1:${server.address().port}/`, { headers });
    const cookie = (await visit()).headers.get('set-cookie').split(';')[0];
    for (let i = 0; i < 9; i++) await visit(); // sessions of others
    assert.equal(await (await visit({ cookie })).text(), '2');
    const ask = (what) => new Promise((done, fail) => store[what]((e, reply) => (e ? fail(e) : done(reply))));
    assert.equal((await ask('all')).length, 10);
    await ask('clear');
    assert.equal(await ask('length'), 0);
  },
};

libraries[mode]().then(
  () => process.exit(0),
  (e) => {
    console.error(e);
    process.exit(1);
  },
);
