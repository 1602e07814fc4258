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
// Laravel reads the tag for each item. With a tag that is known, one pipeline does for 15,000 round trips.
$known = new class ($tagged->getTags()->getNamespace()) extends Illuminate\Cache\TagSet {
    public function __construct(private string $namespace)
    {
    }

    public function getNamespace(): string
    {
        return $this->namespace;
    }
};
$redis->pipeline(fn () => (new Illuminate\Cache\RedisTaggedCache($cache->getStore(), $known))->putMany($items, 3600));
expect(count($redis->keys('*item*')), count($items));
expect($tagged->get(end($keys)), end($items));
$tagged->flush();
expect($redis->keys('*item*'), []);
expect($cache->get('kept'), 'yes');

step('add, lock');
expect([$cache->add('once', 1, 60), $cache->add('once', 2, 60)], [true, false]);
$lock = $cache->lock('report', 600);
expect([$lock->get(), $cache->lock('report', 600)->get(), $lock->release()], [true, false, true]);
