// node-redis as applications use it, in RESP2 and RESP3.        node node_redis.js PORT PORT
'use strict';
const assert = require('node:assert/strict');
const {createClient, MultiErrorReply, WatchError} = require('redis');
const {numbered, ports, run} = require('./cases.js');

const cases = (RESP) => {
  const [redis, other] = ports.map((port) => createClient(
    {url: `redis://127.0.0.1:${port}/0`, RESP, name: 'app'}).on('error', assert.ifError));

  return [
    async function itConnectsAndHasItsName() {
      await Promise.all([redis.connect(), other.connect()]);
      assert.equal(await redis.flushDb(), 'OK');
      assert.equal(await other.clientGetName(), 'app');
      assert.equal((await redis.role()).role, 'master');
    },
    async function aLockIsTakenOnceAndFreedByItsOwner() {
      const how = {condition: 'NX', expiration: {type: 'PX', value: 86400000}};
      assert.equal(await redis.set('lock', 'mine', how), 'OK');
      assert.equal(await other.set('lock', 'theirs', how), null);
      assert.equal(await other.delEx('lock', {condition: 'IFEQ', matchValue: 'theirs'}), 0);
      assert.equal(await redis.delEx('lock', {condition: 'IFEQ', matchValue: 'mine'}), 1);
    },
    async function hashesAndSetsBecomeObjectsAndArrays() {
      assert.equal(await redis.hSet('user', {name: 'Ada', score: 1}), 2);
      assert.equal(await redis.hIncrByFloat('user', 'score', 0.5), '1.5');
      assert.deepEqual({...await other.hGetAll('user')}, {name: 'Ada', score: '1.5'});
      await redis.sAdd('tags', ['b', 'a']);
      assert.deepEqual((await other.sMembers('tags')).sort(), ['a', 'b']);
      assert.deepEqual(await other.smIsMember('tags', ['a', 'c']), [1, 0]);
    },
    async function aRateIsCountedInOneStep() {
      const hit = (client) => client.multi().incr('rate').expire('rate', 86400, 'NX').exec();
      const hits = await Promise.all(numbered('', 100).map((i) => hit(i % 2 ? redis : other)));
      assert.deepEqual(hits.sort((a, b) => a[0] - b[0]), hits.map((_, i) => [i + 1, +(i === 0)]));
    },
    async function aWatchedKeyStopsATransaction() {
      await redis.watch('absent');
      await other.set('absent', 1);
      await other.del('absent');
      await assert.rejects(redis.multi().set('a', 1).set('b', 1).exec(), WatchError);
      assert.equal(await redis.exists(['a', 'b']), 0);
    },
    async function anErrorInATransactionStopsNothingElse() {
      await assert.rejects(redis.multi().incr('user').set('a', 1).exec(), MultiErrorReply);
      assert.equal(await other.get('a'), '1');
    },
    async function anIteratorGivesAllKeys() {
      const keys = numbered('item:', 300), found = new Set();
      await keys.reduce((all, key) => all.set(key, key), redis.multi()).execAsPipeline();
      for await (const page of other.scanIterator({MATCH: 'item:*', TYPE: 'string'})) {
        page.forEach((key) => found.add(key));
      }
      assert.deepEqual(found, new Set(keys));
      assert.deepEqual(await other.mGet(keys), keys);
      await Promise.all([redis.close(), other.close()]);
    },
  ];
};

run([...cases(2), ...cases(3)]);
