// Two web servers share their sessions through connect-redis.        node sessions.js PORT PORT
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const {RedisStore} = require('connect-redis');
const express = require('express');
const session = require('express-session');
const {createClient} = require('redis');
const {numbered, ports, run} = require('./cases.js');

const DAY_S = 86400;

async function serve(port) {
  const client = await createClient({url: `redis://127.0.0.1:${port}`}).connect();
  const store = new RedisStore({client});
  const app = express().use(session({
    store, secret: 'of the test', resave: false, saveUninitialized: false,
    cookie: {maxAge: DAY_S * 1000},
  }));
  app.get('/visit', (req, res) => res.json(req.session.visits = (req.session.visits ?? 0) + 1));
  app.get('/look', (req, res) => res.json(req.session.visits ?? 0));
  app.get('/logout', (req, res) => req.session.destroy((error) => res.json(error ?? 'gone')));
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {client, store, url: `http://127.0.0.1:${server.address().port}`};
}

async function get(site, path, browser) {
  const response = await fetch(site.url + path, {headers: browser});
  browser.cookie = response.headers.get('set-cookie')?.split(';')[0] ?? browser.cookie;
  return response.json();
}

let one, two;
const ada = {};

run([
  async function aSessionFollowsItsUserToAnotherServer() {
    [one, two] = await Promise.all(ports.map(serve));
    for (let n = 1; n <= 6; n++) assert.equal(await get(n % 2 ? one : two, '/visit', ada), n);
    assert.equal(await get(one, '/look', {}), 0);
  },
  async function aLookRenewsItsTime() {
    const key = 'sess:' + (await one.store.ids())[0];
    assert.equal(await one.client.expire(key, DAY_S / 4), 1);
    assert.equal(await get(two, '/look', ada), 6);
    assert.ok(await one.client.ttl(key) > DAY_S / 2);
  },
  async function aLogoutEndsIt() {
    assert.equal(await get(one, '/logout', ada), 'gone');
    assert.equal(await get(two, '/look', ada), 0);
  },
  async function manyAreListedAndCleared() {
    await Promise.all(numbered('', 150).map(() => get(one, '/visit', {})));
    assert.deepEqual((await two.store.all()).map((each) => each.visits), Array(150).fill(1));
    await two.store.clear();
    assert.equal(await one.store.length(), 0);
  },
]);
