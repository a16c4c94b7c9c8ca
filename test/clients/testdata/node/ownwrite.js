// Reads its own writes through the cache of node-redis: ownwrite.js forward|cluster host port rounds.
'use strict';
const { createClient, createCluster } = require('redis');
const { version } = require('redis/package.json');

const [mode, host, port, rounds] = process.argv.slice(2);
const url = `redis://${host}:${port}`;
const options = { RESP: 3, clientSideCache: { maxEntries: 1000 } };
const client = mode === 'cluster' ? createCluster({ rootNodes: [{ url }], ...options }) : createClient({ url, ...options });

async function main() {
  await client.connect();
  let stale = 0;
  for (let i = 0; i < Number(rounds); i++) {
    const key = `node-redis:${mode}:${i % 50}`;
    await client.set(key, String(i));
    for (let read = 0; read < 2; read++) {
      if ((await client.get(key)) !== String(i)) stale++;
    }
  }
  console.log(JSON.stringify({ version, stale }));
  await client.close();
}

main();
