// Has libraries with scripts over keys without hash tags do what they are for: run.js limiter host port db.
'use strict';
const [library, host, port, db] = process.argv.slice(2);
const connection = { host, port: +port, db: +db };
const Redis = require('ioredis');

const libraries = {
  // Of many that ask at once no more get a token than there are.
  async limiter() {
    const { RateLimiterRedis } = require('rate-limiter-flexible');
    const limiter = new RateLimiterRedis({ storeClient: new Redis(connection), points: 50, duration: 3600, keyPrefix: 'tokens' });
    let granted = 0, refused = 0, failed = 0;
    await Promise.all(Array.from({ length: 300 }, () => limiter.consume('user').then(
      () => granted++, (why) => (why instanceof Error ? failed++ : refused++))));
    return [granted <= 50 && granted + failed >= 50, `${granted} of 50 tokens granted, ${refused} refused, ${failed} errors`];
  },
};

libraries[library]().then(([ok, text]) => {
  console.log(text);
  process.exit(ok ? 0 : 1);
});
