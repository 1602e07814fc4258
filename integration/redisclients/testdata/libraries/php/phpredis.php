<?php
require __DIR__ . '/work.php';

[$items, $server, $redis] = [items(), server(1), new Redis()];
$keys = array_keys($items);
$redis->connect($server['host'], $server['port']);
$redis->select($server['database']);

step('mset, unlink');
expect($redis->mset($items), true);
expect($redis->mget($keys), array_values($items));
expect($redis->unlink($keys), count($items));

foreach (['pipeline' => Redis::PIPELINE, 'transaction' => Redis::MULTI] as $name => $mode) {
    step("$name, scan and delete");
    $redis->multi($mode);
    foreach ($items as $key => $value) {
        $redis->setex($key, 3600, $value);
    }
    expect($redis->exec(), array_fill(0, count($items), true));
    expect($redis->dbSize(), count($items));
    $redis->setOption(Redis::OPT_SCAN, Redis::SCAN_RETRY);
    for ($cursor = null; $found = $redis->scan($cursor, 'item.*', 1000);) {
        $redis->del($found);
    }
    expect($redis->dbSize(), 0);
}

step('a hash');
expect($redis->hMSet('hash', $items), true);
expect($redis->hMGet('hash', $keys), $items);
expect($redis->hDel('hash', ...$keys), count($items));
