<?php
// Symfony Cache with tags, see frameworks_test.go.
require __DIR__ . '/work.php';
require 'Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

// phpredis reports a failed send only as a notice, and Symfony then takes an invalidation for done.
set_error_handler(function (int $level, string $message): bool {
    throw new RedisException($message);
}, E_NOTICE);

// Each request of PHP has its own connection.
function cache(): RedisTagAwareAdapter
{
    $url = parse_url(getenv('REDIS_URL'));
    $redis = new Redis();
    $redis->connect($url['host'], $url['port']);
    $redis->auth([$url['user'], $url['pass']]);
    $redis->select((int) substr($url['path'], 1));
    return new RedisTagAwareAdapter($redis, 'symfony', 3600);
}

function answer(array &$rows, string $request, int ...$numbers): string
{
    if ($request === 'read') {
        $outcome = 'hit';
        $version = cache()->get("page$numbers[0]", function ($item) use ($rows, $numbers, &$outcome) {
            $outcome = 'miss';
            $item->tag(['products', "product$numbers[0]"]);
            return $rows[$numbers[0]];
        });
        return "$version $outcome";
    }
    if ($request === 'change') {
        $rows[$numbers[0]] = $numbers[1];
        $tag = "product$numbers[0]";
    } else {
        $rows = array_fill(0, count($rows), $numbers[0]);
        $tag = 'products';
    }
    return cache()->invalidateTags([$tag]) ? 'done' : 'error: the tag was not invalidated';
}

$rows = array_fill(0, (int) getenv('ROWS'), 0);
while ($line = fgets(STDIN)) {
    try {
        echo answer($rows, ...array_slice(explode(' ', trim($line)), 1)), "\n";
    } catch (Throwable $e) {
        echo 'error: ', json_encode($e->getMessage()), "\n";
    }
}
