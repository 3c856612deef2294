<?php
// PHP's extension as applications use it, also for PHP's sessions.      php phpredis.php PORT PORT

require __DIR__ . '/same.php';

[$redis, $other] = [new Redis(), new Redis()];
$redis->connect('127.0.0.1', (int) $argv[1]);
$other->pconnect('127.0.0.1', (int) $argv[2]);
same($redis->select(0), true);

// A cache, a hash and a set.
same($redis->set('page', "a\0b", ['nx', 'ex' => 86400]), true);
same($other->set('page', 'again', ['nx', 'ex' => 86400]), false);
same($other->mGet(['page', 'absent']), ["a\0b", false]);
same($redis->hMSet('user', ['name' => 'Ada', 'visits' => 1]), true);
same($other->hMGet('user', ['visits', 'age']), ['visits' => '1', 'age' => false]);
same($other->incrByFloat('price', 1.25), 1.25);
same($redis->sAdd('tags', 'a', 'b', 'a'), 2);
same([$other->type('user'), $other->type('tags')], [Redis::REDIS_HASH, Redis::REDIS_SET]);
same($other->get('user'), false);
same(substr($other->getLastError(), 0, 9), 'WRONGTYPE');

// A transaction, without and with a rival.
same($redis->multi()->incr('n')->expire('n', 86400)->hIncrBy('user', 'visits', 1)->exec(),
     [1, true, 2]);
$redis->watch('n');
$other->incr('n');
same($redis->multi()->set('n', 0)->exec(), false);

// It writes a whole pipeline before it reads: 10 MB each way.
$value = str_repeat('v', 10000);
$pipeline = $redis->pipeline();
for ($i = 0; $i < 1000; $i++) {
    $pipeline->set("item:$i", $value)->get("item:$i");
}
same($pipeline->exec() === array_merge(...array_fill(0, 1000, [true, $value])), true);

// Its cursor is a signed number.
$found = [];
$cursor = null;
while (($keys = $other->scan($cursor, 'item:*', 100)) !== false) {
    $found += array_flip($keys);
}
same(count($found), 1000);

// Sessions, through one node and then another.
ini_set('session.save_handler', 'redis');
foreach ([1, 2, 1] as $n => $node) {
    session_save_path("tcp://127.0.0.1:$argv[$node]");
    session_id('ada');
    session_start();
    same($_SESSION['visits'] ?? 0, $n);
    $_SESSION['visits'] = $n + 1;
    session_write_close();
}
same($redis->ttl('PHPREDIS_SESSION:ada') > 0, true);
session_start();
session_destroy();
same($other->exists('PHPREDIS_SESSION:ada'), 0);
