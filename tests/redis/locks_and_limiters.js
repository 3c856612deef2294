// Locks and rate limiters on ioredis, in database 1.        node locks_and_limiters.js PORT PORT
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const express = require('express');
const {rateLimit} = require('express-rate-limit');
const Redis = require('ioredis');
const {RedisStore} = require('rate-limit-redis');
const {RateLimiterRedis} = require('rate-limiter-flexible');
const {Mutex} = require('redis-semaphore');
const Redlock = require('redlock');
const {numbered, ports, run} = require('./cases.js');

const DAY_MS = 86400000;
const clients =
    ports.map((port, i) => new Redis(`redis://127.0.0.1:${port}/1`, {protocol: 2 + i}));

async function serve(client) {
  const store = new RedisStore({sendCommand: (...words) => client.call(...words)});
  const server = express().use(rateLimit({store, limit: 5, windowMs: DAY_MS}))
      .get('/', (req, res) => res.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

run([
  async function redlockLocksOneKeyOrSeveral() {
    const [mine, yours] = clients.map((client) => new Redlock([client], {retryCount: 0}));
    for (const keys of [['a'], ['a', 'b', 'c']]) {
      const lock = await mine.lock(keys, DAY_MS);
      await assert.rejects(yours.lock(['free', 'a'], DAY_MS), Redlock.LockError);
      await lock.extend(2 * DAY_MS);
      assert.ok(await clients[1].pttl(keys.at(-1)) > DAY_MS);
      await lock.unlock();
      await (await yours.lock(['free', ...keys], DAY_MS)).unlock();
    }
  },
  async function theMutexOfRedisSemaphoreChangesHands() {
    const [mine, yours] = clients.map((client) =>
      new Mutex(client, 'job', {lockTimeout: DAY_MS, acquireAttemptsLimit: 1}));
    assert.deepEqual([await mine.tryAcquire(), await yours.tryAcquire()], [true, false]);
    await mine.release();
    assert.deepEqual([await yours.tryAcquire(), await mine.tryAcquire()], [true, false]);
  },
  async function rateLimiterFlexibleAdmitsFiveOfTwentyAtOnce() {
    const limiters = clients.map((storeClient) =>
      new RateLimiterRedis({storeClient, points: 5, duration: DAY_MS / 1000}));
    const results =
        await Promise.allSettled(numbered('', 20).map((i) => limiters[i % 2].consume('ada')));
    assert.equal(results.filter((each) => each.value).length, 5);
    assert.equal(results.filter((each) => each.reason?.msBeforeNext > DAY_MS / 2).length, 15);
    assert.equal((await limiters[0].get('ada')).consumedPoints, 20);
  },
  async function rateLimitRedisRefusesTheSixthRequest() {
    const sites = await Promise.all(clients.map(serve));
    for (let i = 0; i < 20; i++) {
      if (i === 3) await clients[0].script('FLUSH');
      assert.equal((await fetch(sites[i % 2])).status, i < 5 ? 200 : 429);
    }
  },
  async function databaseZeroIsStillEmpty() {
    assert.equal(await new Redis(ports[0], '127.0.0.1').dbsize(), 0);
  },
]);
