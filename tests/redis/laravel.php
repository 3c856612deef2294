<?php
// Laravel's cache, locks and rate limiters, with its cache in database 1 as it is shipped.
//     php laravel.php PORT PORT

use Illuminate\Cache\{RateLimiter, RedisStore, Repository};
use Illuminate\Redis\RedisManager;

require __DIR__ . '/same.php';
require 'Illuminate/Cache/autoload.php';
require 'Illuminate/Redis/autoload.php';

const DAY_S = 86400;

$managers = array_map(fn ($port) => new RedisManager(null, 'phpredis', [
    'options' => ['prefix' => 'laravel_database_'],
    'default' => ['host' => '127.0.0.1', 'port' => $port, 'database' => '0'],
    'cache' => ['host' => '127.0.0.1', 'port' => $port, 'database' => '1'],
]), array_slice($argv, 1));
[$cache, $other] = $caches =
    array_map(fn ($redis) => new Repository(new RedisStore($redis, 'app', 'cache')), $managers);

// Only the first add stores its value.
same([$cache->add('page', ["a\0b"], DAY_S), $other->add('page', 'again', DAY_S)], [true, false]);
same($other->get('page'), ["a\0b"]);

// A batch, and tags.
$items = array_fill_keys(array_map(fn ($i) => "item:$i", range(1, 300)), 'v');
$cache->putMany($items, DAY_S);
same($other->many(array_keys($items)), $items);
$cache->tags('people')->put('ada', 'Ada', DAY_S);
same($other->tags('people')->get('ada'), 'Ada');
$other->tags('people')->flush();
same($cache->tags('people')->get('ada'), null);

// Only its holder releases a lock, which can then be taken again.
[$mine, $yours] = [$cache->lock('job', DAY_S), $other->lock('job', DAY_S)];
same([$mine->get(), $yours->release(), $yours->get()], [true, false, false]);
same([$mine->release(), $yours->get()], [true, true]);

// Both rate limiters refuse the sixth request.
for ($i = 0; $i < 20; $i++) {
    same((new RateLimiter($caches[$i % 2]))->attempt('login', 5, fn () => true, DAY_S), $i < 5);
    same($managers[$i % 2]->throttle('api')->allow(5)->every(DAY_S)->block(0)
        ->then(fn () => true, fn () => false), $i < 5);
}

// A funnel admits three jobs at once, and three again when those have ended.
$nest = function ($depth) use (&$nest, $managers) {
    return $managers[$depth % 2]->funnel('jobs')->limit(3)->releaseAfter(DAY_S)->block(0)
        ->then(fn () => $depth < 10 ? $nest($depth + 1) : 'no limit', fn () => $depth);
};
same([$nest(0), $nest(0)], [3, 3]);

// Flushing the cache leaves database 0 alone.
$managers[0]->set('session', 'ada');
$cache->flush();
same([$other->get('page'), $managers[1]->get('session')], [null, 'ada']);
