// Runs pipelines with a library: driver.js library forward|cluster address... See scriptdriver_test.go for the protocol.
'use strict';
const readline = require('node:readline');

const [library, port, ...addresses] = process.argv.slice(2);
const seeds = addresses.map((a) => a.split(':')).map(([host, number]) => ({ host, port: Number(number) }));
const say = (message) => process.stdout.write(JSON.stringify(message) + '\n');
const ignore = () => {}; // the pipelines report the errors

// Each function connects, and returns a function that runs one pipeline.
const libraries = {
  async ioredis({ Redis, Cluster }) {
    const client = port === 'cluster' ? new Cluster(seeds) : new Redis(seeds[0]);
    client.on('error', ignore);
    return async (commands) => {
      const results = await client.pipeline(commands.map(([name, ...args]) => [name.toLowerCase(), ...args])).exec();
      for (const [error] of results) if (error) throw error;
      return results.map(([, reply]) => reply);
    };
  },

  async redis({ createClient, createCluster }) {
    const rootNodes = addresses.map((a) => ({ url: `redis://${a}` }));
    const client = port === 'cluster' ? createCluster({ rootNodes }) : createClient(rootNodes[0]);
    client.on('error', ignore);
    await client.connect();
    // The calls of one tick form a pipeline. But the cluster client takes longer to route a command that may have several keys,
    // so later calls overtake DEL, on Redis too. An empty trim deletes a list in order.
    const call = ([name, key, ...args]) => (name === 'DEL' ? deleteList(key) : client[name](key, ...args));
    const deleteList = async (key) => (await Promise.all([client.LLEN(key), client.LTRIM(key, 1, 0)]))[0];
    return async (commands) => {
      const calls = commands.map(call);
      await Promise.allSettled(calls);
      return Promise.all(calls);
    };
  },

  async '@valkey/valkey-glide'({ GlideClusterClient, ClusterBatch, Logger }) {
    Logger.init('off'); // it logs to the standard output
    const client = await GlideClusterClient.createClient({ addresses: seeds });
    return (commands) => {
      const batch = new ClusterBatch(process.env.BATCH === 'atomic');
      for (const command of commands) batch.customCommand(command);
      return client.exec(batch, true);
    };
  },
};

libraries[library](require(library)).then(async (run) => {
  say({ version: require(`${process.env.NODE_PATH}/${library}/package.json`).version });
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const { id, commands } = JSON.parse(line);
    run(commands).then(
      (replies) => say({ id, replies }),
      (e) => say({ id, error: `${e.constructor.name}: ${e.message}` }),
    );
  }
  process.exit(0);
});
