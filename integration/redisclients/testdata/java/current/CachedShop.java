package recovery;

import java.io.PrintStream;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.IntStream;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.csc.CacheConfig;
import redis.clients.jedis.params.SetParams;

/** Spring Cache and the client-side cache of Jedis, see frameworks_test.go. */
public abstract class CachedShop {
    private static final String URL = System.getenv("REDIS_URL");
    private static final int ROWS = Integer.parseInt(System.getenv("ROWS"));

    private final int[] rows = new int[ROWS];
    private boolean missed;

    CachedShop() {
    }

    public static void main(String[] args) {
        PrintStream answers = System.out;
        System.setOut(System.err); // the libraries log there
        Map<String, CachedShop> shops = Map.of("spring", new Spring(), "jedis", new Jedis());
        Scanner requests = new Scanner(System.in);
        while (requests.hasNextLine()) {
            String[] words = requests.nextLine().split(" ");
            try {
                answers.println(shops.get(words[0]).answer(words[1], Arrays.stream(words).skip(2).mapToInt(Integer::parseInt).toArray()));
            } catch (RuntimeException e) {
                answers.println("error: " + e.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private String answer(String request, int[] numbers) {
        if (request.equals("read")) {
            missed = false;
            int version = page(numbers[0]);
            return version + (missed ? " miss" : " hit");
        }
        if (request.equals("change")) {
            rows[numbers[0]] = numbers[1];
            invalidate(numbers[0]);
        } else {
            Arrays.fill(rows, numbers[0]);
            invalidateAll();
        }
        return "done";
    }

    final void noteMiss() {
        missed = true;
    }

    final int load(int row) {
        noteMiss();
        return rows[row];
    }

    abstract int page(int row);

    abstract void invalidate(int row);

    abstract void invalidateAll();

    /** It clears a cache with KEYS and one DEL. */
    private static final class Spring extends CachedShop {
        private final Cache cache;

        Spring() {
            var connections = new LettuceConnectionFactory(LettuceConnectionFactory.createRedisConfiguration(URL));
            connections.start();
            var writer = RedisCacheWriter.create(connections, options -> options.immediateWrites());
            var defaults = RedisCacheConfiguration.defaultCacheConfig().entryTtl(Duration.ofHours(1));
            cache = RedisCacheManager.builder(writer).cacheDefaults(defaults).build().getCache("spring");
        }

        @Override
        int page(int row) {
            return cache.get(row, () -> load(row));
        }

        @Override
        void invalidate(int row) {
            cache.evict(row);
        }

        @Override
        void invalidateAll() {
            cache.clear();
        }
    }

    /** A hit comes from the memory of the reader, and another client invalidates. */
    private static final class Jedis extends CachedShop {
        private final RedisClient reader;
        private final RedisClient writer;

        Jedis() {
            URI uri = URI.create(URL);
            reader = RedisClient.builder().hostAndPort(uri.getHost(), uri.getPort())
                .clientConfig(DefaultJedisClientConfig.builder(uri).resp3().build())
                .cacheConfig(CacheConfig.builder().build())
                .build();
            writer = RedisClient.create(uri);
        }

        @Override
        int page(int row) {
            long hits = reader.getCache().getStats().getHitCount();
            String version = reader.get("jedis:" + row);
            if (reader.getCache().getStats().getHitCount() == hits) {
                noteMiss();
            }
            if (version == null) {
                version = String.valueOf(load(row));
                writer.set("jedis:" + row, version, SetParams.setParams().ex(3600));
            }
            return Integer.parseInt(version);
        }

        @Override
        void invalidate(int row) {
            writer.del("jedis:" + row);
        }

        @Override
        void invalidateAll() {
            writer.del(IntStream.range(0, ROWS).mapToObj(row -> "jedis:" + row).toArray(String[]::new));
        }
    }
}
