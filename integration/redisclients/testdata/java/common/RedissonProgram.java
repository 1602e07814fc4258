package recovery;

import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.api.listener.MessageListener;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.BaseMasterSlaveServersConfig;
import org.redisson.config.Config;

/** Redisson. It reads from replicas, waits for them after each change of a lock, and moves subscriptions by itself. */
final class RedissonProgram {
    private RedissonProgram() {
    }

    static void start(Workload workload, Access access) {
        RedissonClient client = Redisson.create(configure(workload, access));
        workload.writes((key, member) -> client.getList(key, StringCodec.INSTANCE).add(member));
        workload.reads(key -> client.getAtomicLong(key).incrementAndGet(), key -> client.getBucket(key, StringCodec.INSTANCE).get());
        workload.locks(
            (key, token) -> client.getLock(key).tryLock(1, Workload.LEASE.toSeconds(), TimeUnit.SECONDS),
            (key, token) -> client.getLock(key).unlock());

        MessageListener<String> listener = (channel, payload) -> workload.reportMessage(channel.toString(), payload);
        workload.subscribe("messages", () -> client.getTopic(Workload.CHANNEL, StringCodec.INSTANCE).addListener(String.class, listener));
        if (!access.usesSentinel()) {
            for (String channel : Workload.SHARD_CHANNELS) {
                var topic = client.getShardedTopic(channel, StringCodec.INSTANCE);
                workload.subscribe("shard-messages", () -> topic.addListener(String.class, listener));
            }
        }
    }

    @SuppressWarnings("deprecation") // version 4 prefers the login in Config, which version 3 lacks
    private static Config configure(Workload workload, Access access) {
        Config config = new Config();
        String[] urls = access.urls().toArray(String[]::new);
        BaseMasterSlaveServersConfig<?> servers = access.usesSentinel()
            ? config.useSentinelServers().setMasterName("mymaster").addSentinelAddress(urls)
            : config.useClusterServers().addNodeAddress(urls);
        servers.setUsername(access.user()).setPassword(access.password());
        if (!workload.usesDefaults()) {
            servers.setConnectTimeout(2000).setPingConnectionInterval(2000);
            servers.setMasterConnectionMinimumIdleSize(2).setSlaveConnectionMinimumIdleSize(2);
            if (!access.usesSentinel()) {
                config.useClusterServers().setScanInterval(1000);
            }
        }
        return config;
    }
}
