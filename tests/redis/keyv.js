// Keyv as a cache.        node keyv.js PORT PORT
'use strict';
const assert = require('node:assert/strict');
const {createKeyv} = require('@keyv/redis');
const {numbered, ports, run} = require('./cases.js');

// Keyv tells of an error by an event, and goes on.
const open = (port, namespace) =>
  createKeyv(`redis://127.0.0.1:${port}`, {namespace}).on('error', assert.ifError);
const [cache, same] = ports.map((port) => open(port, 'cache'));
const users = open(ports[0], 'users');
const keys = numbered('k', 1000); // its calls on many keys are one MULTI

run([
  async function valuesKeepTheirTypes() {
    const value = {list: [1, 'two', null], bytes: Buffer.from([0, 255])};
    assert.equal(await cache.set('a', value), true);
    assert.deepEqual(await same.get('a'), value);
    assert.deepEqual([await same.has('a'), await users.has('a')], [true, false]);
    assert.deepEqual([await same.delete('a'), await cache.delete('a')], [true, false]);
  },
  async function theStoreLetsAValueExpire() {
    await cache.set('short', 1, 50);
    while (await same.store.has('short')) await new Promise((go) => setTimeout(go, 20));
  },
  async function manyAreSetReadAndDeleted() {
    await cache.setMany(keys.map((key) => ({key, value: key, ttl: 86400000})));
    assert.deepEqual(await same.getMany([...keys, 'absent']), [...keys, undefined]);
    assert.deepEqual(await same.hasMany(['k0', 'absent']), [true, false]);
    assert.equal(await same.deleteMany(keys.splice(50)), true);
  },
  async function aNamespaceIsListedAndCleared() {
    const found = new Set();
    await users.set('ada', 1);
    for await (const [, value] of same.iterator()) found.add(value);
    assert.deepEqual(found, new Set(keys));
    await same.clear();
    assert.deepEqual(await cache.getMany(keys), keys.map(() => undefined));
    assert.equal(await users.get('ada'), 1);
  },
]);
