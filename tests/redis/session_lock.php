<?php
// PHP's sessions with locking.        php session_lock.php PORT PORT

require __DIR__ . '/same.php';

const LOCK = 'PHPREDIS_SESSION:ada_LOCK';

$redis = new Redis();
$redis->connect('127.0.0.1', (int) $argv[1]);
ini_set('session.save_handler', 'redis');
ini_set('redis.session.locking_enabled', '1');
foreach ([1, 2, 1, 2] as $n => $node) {
    session_save_path("tcp://127.0.0.1:$argv[$node]");
    session_id('ada');
    session_start();
    same([$_SESSION['visits'] ?? 0, $redis->exists(LOCK)], [$n, 1]);
    $_SESSION['visits'] = $n + 1;
    session_write_close();
    same($redis->exists(LOCK), 0);
}
