<?php
require __DIR__ . '/work.php';
require 'Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

function fill(RedisAdapter|RedisTagAwareAdapter $cache, array $items): void
{
    foreach ($cache->getItems(array_keys($items)) as $key => $item) {
        if ($cache instanceof RedisTagAwareAdapter) {
            $item->tag('prices');
        }
        $cache->saveDeferred($item->set($items[$key]));
    }
    expect($cache->commit(), true);
    expect(array_map(fn ($item) => $item->get(), iterator_to_array($cache->getItems(array_keys($items)))), $items);
}

$items = items();
$redis = RedisAdapter::createConnection('redis://' . getenv('ADDRESS') . '/5');
$plain = new RedisAdapter($redis, 'plain', 3600);
$tagged = new RedisTagAwareAdapter($redis, 'tagged', 3600);

foreach ([
    'deleteItems' => [$plain, fn () => $plain->deleteItems(array_keys($items))],
    'clear' => [$plain, fn () => $plain->clear()],
    'invalidateTags' => [$tagged, fn () => $tagged->invalidateTags(['prices'])],
    'deleteItems with tags' => [$tagged, fn () => $tagged->deleteItems(array_keys($items))],
] as $name => [$cache, $clean]) {
    step("commit, $name");
    fill($cache, $items);
    expect($clean(), true);
    expect($redis->keys('*item*'), []);
}
