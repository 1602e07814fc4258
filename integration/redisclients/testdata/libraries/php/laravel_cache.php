<?php
require __DIR__ . '/work.php';
require 'Illuminate/autoload.php';

$redis = new Illuminate\Redis\RedisManager(null, 'phpredis', ['default' => server(3)]);
$cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis, 'shop'));
$items = items();
$keys = array_keys($items);

step('putMany, flush');
expect($cache->putMany($items, 3600), true);
expect($cache->many($keys), $items);
$cache->flush();
expect(array_filter($cache->many($keys)), []);

step('put with a tag, flush the tag');
$cache->forever('kept', 'yes');
$tagged = $cache->tags('prices');
expect($tagged->putMany($items, 3600), true);
expect($tagged->get(end($keys)), end($items));
$tagged->flush();
expect($redis->keys('*item*'), []);
expect($cache->get('kept'), 'yes');

step('add, lock');
expect([$cache->add('once', 1, 60), $cache->add('once', 2, 60)], [true, false]);
$lock = $cache->lock('report', 600);
expect([$lock->get(), $cache->lock('report', 600)->get(), $lock->release()], [true, false, true]);
