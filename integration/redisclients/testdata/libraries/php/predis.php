<?php
require __DIR__ . '/work.php';
require 'Predis/autoload.php';

[$items, $client] = [items(), new Predis\Client(server(2))];
$keys = array_keys($items);

foreach (['pipeline' => [], 'atomic pipeline' => ['atomic' => true]] as $name => $options) {
    step("$name, iterate and delete");
    $client->pipeline($options, function ($pipe) use ($items) {
        foreach ($items as $key => $value) {
            $pipe->set($key, $value, 'EX', 3600);
        }
    });
    expect($client->mget($keys), array_values($items));
    $found = iterator_to_array(new Predis\Collection\Iterator\Keyspace($client, 'item.*', 1000));
    expect($client->del($found), count($items));
}

step('a sorted set');
expect($client->zadd('ranks', array_flip($keys)), count($items));
expect($client->zrange('ranks', 0, -1), $keys);
expect($client->zremrangebyscore('ranks', '-inf', '+inf'), count($items));

step('mset, flush');
$client->mset($items);
expect((int) $client->info('keyspace')['Keyspace']['db2']['keys'], count($items));
$client->flushdb();
expect($client->dbsize(), 0);
