package recovery;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.event.command.CommandListener;
import io.lettuce.core.event.command.CommandStartedEvent;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.time.Duration;
import java.util.List;

/** Lettuce. Its cluster client reads only from replicas where they are listed, also if all other options are the defaults. */
final class LettuceProgram {
    private LettuceProgram() {
    }

    static void start(Workload workload, Access access) {
        if (access.usesSentinel()) {
            startWithSentinel(workload, access);
        } else if (access.usesPlainPort()) {
            startWithPlainPort(workload, access);
        } else {
            startWithCluster(workload, access);
        }
    }

    private static void startWithPlainPort(Workload workload, Access access) {
        var uri = RedisURI.create("rediss://" + access.user() + ":" + access.password() + "@" + access.addresses().getFirst());
        RedisClient client = RedisClient.create(uri);
        run(workload, client.connect().sync(), client.connectPubSub());
    }

    private static void startWithSentinel(Workload workload, Access access) {
        String login = access.user() + ":" + access.password();
        String sentinels = String.join(",", access.addresses());
        RedisClient client = RedisClient.create();
        var uri = RedisURI.create("rediss-sentinel://" + login + "@" + sentinels + "#mymaster");
        if (workload.usesDefaults()) {
            run(workload, client.connect(uri).sync(), client.connectPubSub(uri));
            return;
        }
        uri.setTimeout(Duration.ofSeconds(2));
        uri.getSentinels().forEach(sentinel -> sentinel.setTimeout(Duration.ofSeconds(2)));
        var connection = MasterReplica.connect(client, StringCodec.UTF8, uri);
        connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);
        run(workload, connection.sync(), client.connectPubSub(uri));
    }

    private static void startWithCluster(Workload workload, Access access) {
        List<RedisURI> seeds = access.addresses().stream()
            .map(address -> RedisURI.create("rediss://" + access.user() + ":" + access.password() + "@" + address))
            .toList();
        RedisClusterClient client = workload.usesDefaults() ? RedisClusterClient.create(seeds) : documentedClient(seeds);
        var connection = client.connect();
        connection.setReadFrom(access.listsReplicas() ? ReadFrom.REPLICA : ReadFrom.REPLICA_PREFERRED);
        var subscriber = client.connectPubSub();
        run(workload, connection.sync(), subscriber);
        for (String channel : Workload.SHARD_CHANNELS) {
            if (workload.usesDefaults()) {
                workload.subscribe("shard-messages", () -> subscriber.sync().ssubscribe(channel));
            } else {
                workload.repeat("shard-messages", number -> listenAtMaster(workload, client, channel));
            }
        }
    }

    private static RedisClusterClient documentedClient(List<RedisURI> seeds) {
        seeds.forEach(seed -> seed.setTimeout(Duration.ofSeconds(2)));
        var client = RedisClusterClient.create(seeds);
        var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(5)).build();
        client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh).build());
        dropTimedOutCommands(client);
        return client;
    }

    /** A timeout cancels only the inner command. The cluster client would send its wrapper again. */
    static void dropTimedOutCommands(AbstractRedisClient client) {
        client.addListener(new CommandListener() {
            @Override
            public void commandStarted(CommandStartedEvent event) {
                if (event.getCommand() instanceof CommandWrapper<?, ?, ?> command) {
                    command.onComplete((reply, error) -> {
                        if (command.isCancelled()) {
                            command.completeExceptionally(error);
                        }
                    });
                }
            }
        });
    }

    /** Returns when the subscription must be renewed. Lettuce does not move it to another node. */
    private static void listenAtMaster(Workload workload, RedisClusterClient client, String channel) {
        int slot = SlotHash.getSlot(channel);
        var master = client.getPartitions().getMasterBySlot(slot);
        Listener listener = new Listener(workload);
        try (var subscriber = client.connectPubSub()) {
            subscriber.addListener(listener);
            subscriber.sync().ssubscribe(channel);
            while (!listener.unsubscribed && master.equals(client.getPartitions().getMasterBySlot(slot))) {
                Workload.pause(200);
            }
        }
    }

    private static void run(
            Workload workload, RedisClusterCommands<String, String> commands, StatefulRedisPubSubConnection<String, String> subscriber) {
        workload.writes(commands::rpush);
        workload.reads(commands::incr, commands::get);
        workload.locks(
            (key, token) -> commands.set(key, token, SetArgs.Builder.nx().px(Workload.LEASE)) != null,
            (key, token) -> commands.eval(Workload.UNLOCK, ScriptOutputType.INTEGER, new String[] {key}, token));
        subscriber.addListener(new Listener(workload));
        workload.subscribe("messages", () -> subscriber.sync().subscribe(Workload.CHANNEL));
    }

    private static final class Listener extends RedisPubSubAdapter<String, String> {
        private final Workload workload;
        private volatile boolean unsubscribed;

        Listener(Workload workload) {
            this.workload = workload;
        }

        @Override
        public void message(String channel, String payload) {
            workload.reportMessage(channel, payload);
        }

        @Override
        public void smessage(String channel, String payload) {
            workload.reportMessage(channel, payload);
        }

        @Override
        public void sunsubscribed(String channel, long count) {
            unsubscribed = true;
        }
    }
}
