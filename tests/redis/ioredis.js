// ioredis as applications use it, in RESP2 and RESP3.        node ioredis.js PORT PORT
'use strict';
const assert = require('node:assert/strict');
const Redis = require('ioredis');
const {numbered, ports, run} = require('./cases.js');

const cases = (protocol) => {
  const options = {protocol, connectionName: 'app', enableAutoPipelining: protocol === 3};
  const [redis, other] = ports.map((port) => new Redis(port, '127.0.0.1', options));
  for (const client of [redis, other]) client.on('error', assert.ifError);

  return [
    async function itGetsReadyAndHasItsName() {
      assert.equal(await redis.flushdb(), 'OK');
      assert.equal(await other.client('GETNAME'), 'app');
    },
    async function aCacheHoldsTextAndBytes() {
      const bytes = Buffer.from(Array.from({length: 300000}, (_, i) => i));
      assert.equal(await redis.set('page', 'héllo', 'EX', 86400, 'NX'), 'OK');
      assert.equal(await other.set('page', 'again', 'EX', 86400, 'NX'), null);
      await redis.set('bytes', bytes);
      assert.deepEqual(await other.getBuffer('bytes'), bytes);
      assert.deepEqual(await other.mget('page', 'absent'), ['héllo', null]);
      assert.ok(await other.ttl('page') > 80000);
    },
    async function hashesAndSetsBecomeObjectsAndArrays() {
      await redis.hset('user', {name: 'Ada', visits: 1});
      assert.equal(await redis.hincrby('user', 'visits', 2), 3);
      assert.deepEqual(await other.hgetall('user'), {name: 'Ada', visits: '3'});
      assert.equal(await redis.sadd('tags', ['b', 'a', 'b']), 2);
      assert.deepEqual((await other.smembers('tags')).sort(), ['a', 'b']);
    },
    async function callsThatAreNotAwaitedKeepTheirOrder() {
      const counts = await Promise.all(numbered('', 500).map(() => redis.incr('n')));
      assert.deepEqual(counts, counts.map((_, i) => i + 1));
    },
    async function aPipelineHasAnErrorInItsPlace() {
      const replies = await redis.pipeline().incr('n').incr('user').get('n').exec();
      assert.deepEqual([replies[0], replies[2]], [[null, 501], [null, '501']]);
      assert.match(replies[1][0].message, /^WRONGTYPE/);
    },
    async function aWatchedKeyStopsATransaction() {
      const pay = () => redis.multi().decrby('n', 1).hincrby('user', 'coins', 1).exec();
      await redis.watch('n');
      await other.incr('n');
      assert.equal(await pay(), null);
      await redis.watch('n');
      assert.deepEqual(await pay(), [[null, 501], [null, 1]]);
    },
    async function aScanStreamGivesAllKeys() {
      const keys = numbered('item:', 300), found = new Set();
      await redis.pipeline(keys.map((key) => ['set', key, 1])).exec();
      for await (const page of other.scanStream({match: 'item:*', count: 40})) {
        page.forEach((key) => found.add(key));
      }
      assert.deepEqual(found, new Set(keys));
      assert.equal(await redis.unlink(keys), 300);
    },
    async function aScriptBecomesACommand() {
      redis.defineCommand('one', {numberOfKeys: 0, lua: 'return 1'});
      assert.deepEqual([await redis.one(), await redis.one()], [1, 1]);
      assert.deepEqual([await redis.quit(), await other.quit()], ['OK', 'OK']);
    },
  ];
};

run([...cases(2), ...cases(3)]);
