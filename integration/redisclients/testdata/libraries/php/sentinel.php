<?php
// A writer that knows only Sentinels, see sentinel_test.go.
require __DIR__ . '/work.php';
require 'Predis/autoload.php';

$options = ['scheme' => 'tls', 'ssl' => ['cafile' => getenv('LOGIN_CA')], 'timeout' => 0.5, 'read_write_timeout' => 0.5];
$login = ['username' => getenv('LOGIN_USER'), 'password' => getenv('LOGIN_PASSWORD')];
$sentinels = array_map(fn ($address) => parse_url("//$address") + $options, explode(',', getenv('ADDRESS')));
$client = null;
stream_set_blocking(STDIN, false);
for ($i = 0; fgets(STDIN) !== false || !feof(STDIN); usleep(20_000)) {
    try {
        $client ??= new Predis\Client($sentinels, ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => $options + $login]);
        $client->rpush('Predis:' . $i % 8, [$i]);
        echo "done\n";
        $i++;
    } catch (Predis\PredisException $e) {
        fwrite(STDERR, $e->getMessage() . "\n");
        $client = null; // a client never returns to a Sentinel that has failed once
    }
}
