// Calls the JSON and Bloom methods of node-redis: documents.js plain|cluster host:port prefix 2|3.
'use strict';
const { deepEqual: same, ok, rejects } = require('node:assert/strict');
const { createClient, createCluster, RESP_TYPES } = require('redis');
const { version } = require('redis/package.json');

const [mode, address, prefix, protocol] = process.argv.slice(2);
const [url, RESP] = [`redis://${address}`, Number(protocol)];
const c = mode === 'cluster' ? createCluster({ rootNodes: [{ url }], RESP }) : createClient({ url, RESP });

async function documents(j, k) {
  const doc = { name: 'Ada', n: 1, tags: ['a'], on: true, home: { n: 2.5 } };
  same(await j.set(k, '$', doc), 'OK');
  same(await j.get(k), doc);
  same(await j.get(k, { path: ['$..n', '$.on'] }), { '$..n': [1, 2.5], '$.on': [true] });
  same(await j.get(`${k}none`), null);
  same(await j.set(k, '$.n', 5, { condition: 'NX' }), null);
  same(await j.set(k, '$.n', 5, { condition: 'XX' }), 'OK');
  same(await j.type(k), 'object');
  same(await j.type(`${k}none`), null);
  same(await j.type(k, { path: '$..n' }), ['integer', 'number']);
  same(await j.numIncrBy(k, '$..n', 2), [7, 4.5]);
  same(await j.numMultBy(k, '$.*', 2), [null, 14, null, null, null]);
  same(await j.strAppend(k, 'm', { path: '$.name' }), [4]);
  same(await j.strLen(k, { path: '.name' }), 4);
  same(await j.toggle(k, '$.on'), [0]);
  same(await j.arrAppend(k, '$.tags', 'c', 'd'), [3]);
  same(await j.arrInsert(k, '$.tags', 1, 'b'), [4]);
  same(await j.arrIndex(k, '$.tags', 'c', { range: { start: 1, stop: 3 } }), [2]);
  same(await j.arrPop(k, { path: '$.tags' }), ['d']);
  same(await j.arrTrim(k, '$.tags', 1, 2), [2]);
  same(await j.arrLen(k, { path: '$.tags' }), [2]);
  same(await j.merge(k, '$', { on: null, age: 36 }), 'OK');
  same(await j.objKeys(k), ['name', 'n', 'tags', 'home', 'age']);
  same(await j.objLen(k), 5);
  ok((await j.debugMemory(k)) > 0);
  same(await j.mSet([{ key: k, path: '$.n', value: 8 }, { key: `${k}2`, path: '$', value: { n: 9 } }]), 'OK');
  same(await j.mGet([k, `${k}none`, `${k}2`], '$.n'), [[8], null, [9]]);
  same(await j.clear(k, { path: '$.home' }), 1);
  same(await j.forget(k, { path: '$.age' }), 1);
  same(await j.get(k), { name: 'Adam', n: 8, tags: ['b', 'c'], home: {} });
  same(await j.del(k), 1);
  same(await c.multi().json.set(k, '$', { n: 1 }).json.numIncrBy(k, '$.n', 1).bf.add(`${k}seen`, 'a').exec(), ['OK', [2], true]);
}

async function filters(bf, k) {
  same(await bf.reserve(k, 0.0001, 100, { EXPANSION: 4 }), 'OK');
  same(await bf.add(k, 'a'), true);
  same(await bf.mAdd(k, ['a', 'b']), [false, true]);
  same(await bf.exists(k, 'b'), true);
  same(await bf.mExists(k, ['a', 'z']), [true, false]);
  same(await bf.card(k), 2);
  const { Size, ...info } = await bf.info(k);
  ok(Size > 0);
  same(info, { Capacity: 100, 'Number of filters': 1, 'Number of items inserted': 2, 'Expansion rate': 4 });
  await rejects(bf.insert(`${k}2`, 'a', { NOCREATE: true }), /not found/);
  same(await bf.insert(`${k}2`, ['a', 'a'], { CAPACITY: 10, ERROR: 0.001, NONSCALING: true }), [true, false]);
  const binary = c.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer }).bf;
  for (let part = await binary.scanDump(k, 0); part.iterator !== 0; part = await binary.scanDump(k, part.iterator)) {
    same(await bf.loadChunk(`${k}copy`, part.iterator, part.chunk), 'OK');
  }
  same(await bf.mExists(`${k}copy`, ['a', 'b', 'z']), [true, true, false]);
}

async function main() {
  await c.connect();
  await documents(c.json, `{${prefix}}doc`);
  await filters(c.bf, `${prefix}filter`);
  await c.close();
  console.log('node-redis', version);
}
main(); // a rejection ends the process with status 1
