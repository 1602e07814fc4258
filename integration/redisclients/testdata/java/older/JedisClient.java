package recovery;

import java.time.Duration;
import java.util.Set;
import redis.clients.jedis.ClusterCommandObjects;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.JedisSentineled;
import redis.clients.jedis.JedisShardedPubSub;
import redis.clients.jedis.UnifiedJedis;

/** The calls that differ between the versions of Jedis. */
record JedisClient(UnifiedJedis commands) {
    static JedisClient withSentinel(Set<HostAndPort> sentinels, String user, String password) {
        var sentinelConfig = DefaultJedisClientConfig.builder().ssl(true).build();
        return new JedisClient(new JedisSentineled("mymaster", login(user, password).build(), sentinels, sentinelConfig));
    }

    static JedisClient withClusterDefaults(Set<HostAndPort> seeds, String user, String password) {
        return new JedisClient(new JedisCluster(seeds, login(user, password).build()));
    }

    static JedisClient withCluster(Set<HostAndPort> seeds, String user, String password) {
        var config = login(user, password).readOnlyForRedisClusterReplicas().build();
        Duration refreshPeriod = Duration.ofSeconds(5);
        int attempts = JedisCluster.DEFAULT_MAX_ATTEMPTS;
        Duration retryLimit = Duration.ofMillis(JedisCluster.DEFAULT_TIMEOUT).multipliedBy(attempts);
        return new JedisClient(new JedisCluster(seeds, config, new ConnectionPoolConfig(), refreshPeriod, attempts, retryLimit));
    }

    private static DefaultJedisClientConfig.Builder login(String user, String password) {
        return DefaultJedisClientConfig.builder().ssl(true).user(user).password(password);
    }

    String getFromReplica(String key) {
        return ((JedisCluster) commands).executeCommandToReplica(new ClusterCommandObjects().get(key));
    }

    void ssubscribe(JedisShardedPubSub listener, String channel) {
        ((JedisCluster) commands).ssubscribe(listener, channel);
    }
}
