<?php
// A writer that knows only Sentinels, see sentinel_test.go.
require __DIR__ . '/work.php';
require 'Predis/autoload.php';

$sentinels = array_map(fn ($address) => "tcp://$address?read_write_timeout=0.5", explode(',', getenv('ADDRESS')));
$client = null;
stream_set_blocking(STDIN, false);
for ($i = 0; fgets(STDIN) !== false || !feof(STDIN); usleep(20_000)) {
    try {
        $client ??= new Predis\Client($sentinels, ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => ['read_write_timeout' => 0.5]]);
        $client->sadd('Predis:' . $i % 8, [$i]);
        echo "done\n";
        $i++;
    } catch (Predis\PredisException $e) {
        fwrite(STDERR, $e->getMessage() . "\n");
        $client = null; // a client never returns to a Sentinel that has failed once
    }
}
