<?php
require __DIR__ . '/work.php';
require 'Illuminate/autoload.php';

$redis = new Illuminate\Redis\RedisManager(null, 'phpredis', ['default' => server(4)]);
$queue = new Illuminate\Queue\RedisQueue($redis, 'mail', null, 600, 1);
$queue->setContainer(new Illuminate\Container\Container());
$jobs = array_keys(items());
$waiting = fn () => array_map(fn ($payload) => json_decode($payload)->job, $redis->lrange('queues:mail', 0, -1));

step('bulk, work, clear');
$queue->bulk($jobs);
expect($waiting(), $jobs);
$job = $queue->pop();
expect($job->getName(), $jobs[0]);
$job->delete();
$queue->pop()->release(3600);
expect($queue->clear('mail'), count($jobs) - 1);
expect($queue->size(), 0);

step('all delayed jobs are due');
$redis->pipeline(function () use ($queue, $jobs) {
    foreach ($jobs as $job) {
        $queue->later(-1, $job);
    }
});
$due = [$queue->pop()->getName(), ...$waiting()]; // pop moves them all
sort($due, SORT_NATURAL);
expect($due, $jobs);
expect($queue->clear('mail'), count($jobs));
