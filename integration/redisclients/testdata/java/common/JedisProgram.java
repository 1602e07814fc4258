package recovery;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.JedisShardedPubSub;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.params.SetParams;

/** Jedis. A subscription is a blocking call there, so the program repeats it when it ends. */
final class JedisProgram {
    private JedisProgram() {
    }

    static void start(Workload workload, Access access) {
        JedisClient client = connect(workload, access);
        pipelines(workload, connect(workload, access).commands()); // no single command updates this client's slot table

        UnifiedJedis jedis = client.commands();
        boolean readsFromMaster = access.usesSentinel() || workload.usesDefaults();
        workload.writes(jedis::rpush);
        workload.reads(jedis::incr, readsFromMaster ? jedis::get : client::getFromReplica);
        workload.locks(
            (key, token) -> jedis.set(key, token, SetParams.setParams().nx().px(Workload.LEASE.toMillis())) != null,
            (key, token) -> jedis.eval(Workload.UNLOCK, List.of(key), List.of(token)));
        workload.repeat("messages", number -> jedis.subscribe(listener(workload), Workload.CHANNEL));
        if (!access.usesSentinel()) {
            for (String channel : Workload.SHARD_CHANNELS) {
                workload.repeat("shard-messages", number -> client.ssubscribe(shardListener(workload), channel));
            }
        }
    }

    private static JedisClient connect(Workload workload, Access access) {
        Set<HostAndPort> addresses = access.addresses().stream().map(HostAndPort::from).collect(Collectors.toSet());
        if (access.usesSentinel()) {
            return JedisClient.withSentinel(addresses, access.user(), access.password());
        }
        if (workload.usesDefaults()) {
            return JedisClient.withClusterDefaults(addresses, access.user(), access.password());
        }
        return JedisClient.withCluster(addresses, access.user(), access.password());
    }

    /** Raises counters in step. Jedis repeats no pipeline, so each counter lies between the successes and the attempts. */
    private static void pipelines(Workload workload, UnifiedJedis jedis) {
        AtomicInteger attempts = new AtomicInteger();
        workload.repeat("pipelines", successes -> {
            int most = attempts.incrementAndGet();
            List<Response<?>> replies = new ArrayList<>();
            try (var pipeline = jedis.pipelined()) {
                for (int i = 0; i < Workload.KEYS; i++) {
                    replies.add(pipeline.incr(workload.key("counter:" + i)));
                    replies.add(pipeline.get(workload.key("counter:" + i)));
                }
            }
            List<Long> counts = replies.stream().map(reply -> Long.valueOf(reply.get().toString())).toList();
            boolean plausible = counts.stream().allMatch(count -> successes < count && count <= most);
            workload.report("pipelines", plausible ? "done" : "wrong " + counts + " after " + successes + " of " + most);
        });
    }

    private static JedisPubSub listener(Workload workload) {
        return new JedisPubSub() {
            @Override
            public void onMessage(String channel, String payload) {
                workload.reportMessage(channel, payload);
            }
        };
    }

    private static JedisShardedPubSub shardListener(Workload workload) {
        return new JedisShardedPubSub() {
            @Override
            public void onSMessage(String channel, String payload) {
                workload.reportMessage(channel, payload);
            }
        };
    }
}
