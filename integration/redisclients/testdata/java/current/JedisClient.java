package recovery;

import java.time.Duration;
import java.util.Set;
import redis.clients.jedis.ClusterCommandObjects;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisShardedPubSub;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.UnifiedJedis;

/** The calls that differ between the versions of Jedis. */
record JedisClient(UnifiedJedis commands) {
    static JedisClient withSentinel(Set<HostAndPort> sentinels, String user, String password) {
        var config = DefaultJedisClientConfig.builder().sslOptions(SslOptions.defaults()).user(user).password(password);
        var client = RedisSentinelClient.builder().masterName("mymaster").sentinels(sentinels)
            .sentinelClientConfig(DefaultJedisClientConfig.builder().sslOptions(SslOptions.defaults()).build())
            .clientConfig(config.build())
            .build();
        return new JedisClient(client);
    }

    static JedisClient withClusterDefaults(Set<HostAndPort> seeds, String user, String password) {
        var config = DefaultJedisClientConfig.builder().sslOptions(SslOptions.defaults()).user(user).password(password);
        return new JedisClient(RedisClusterClient.builder().nodes(seeds).clientConfig(config.build()).build());
    }

    static JedisClient withCluster(Set<HostAndPort> seeds, String user, String password) {
        var config = DefaultJedisClientConfig.builder().sslOptions(SslOptions.defaults()).user(user).password(password);
        var client = RedisClusterClient.builder().nodes(seeds)
            .clientConfig(config.readOnlyForRedisClusterReplicas().build())
            .topologyRefreshPeriod(Duration.ofSeconds(5))
            .build();
        return new JedisClient(client);
    }

    String getFromReplica(String key) {
        return ((RedisClusterClient) commands).executeCommandToReplica(new ClusterCommandObjects(RedisProtocol.RESP3).get(key));
    }

    void ssubscribe(JedisShardedPubSub listener, String channel) {
        ((RedisClusterClient) commands).ssubscribe(listener, channel);
    }
}
