<?php
// What the scripts of batches_test.go have in common.

error_reporting(E_ALL & ~E_DEPRECATED);
ini_set('display_errors', 'stderr');

// Announces an action, and waits until the test lets it begin.
function step(string $name): void
{
    echo $name, "\n";
    fgets(STDIN);
}

function expect(mixed $got, mixed $want): void
{
    if ($got !== $want) {
        throw new RuntimeException(sprintf('got %.200s, want %.200s', json_encode($got), json_encode($want)));
    }
}

// Returns values by their keys.
function items(): array
{
    $items = [];
    for ($i = 0; $i < (int) getenv('JOBS'); $i++) {
        $items["item.$i"] = "value $i";
    }
    return $items;
}

function server(int $database): array
{
    [$host, $port] = explode(':', getenv('ADDRESS'));
    return ['host' => $host, 'port' => (int) $port, 'database' => $database];
}
