package recovery;

import java.nio.file.Path;
import java.util.List;

/** All that a client knows of the servers. The addresses are those of the Sentinels, the seeds of a cluster, or one plain port. */
record Access(String mode, List<String> addresses, String user, String password, Path caFile) {
    static Access fromEnvironment() {
        return new Access(
            System.getenv("MODE"),
            List.of(System.getenv("ADDRESS").split(",")),
            System.getenv("LOGIN_USER"),
            System.getenv("LOGIN_PASSWORD"),
            Path.of(System.getenv("LOGIN_CA")));
    }

    boolean usesSentinel() {
        return mode.equals("sentinel");
    }

    boolean usesPlainPort() {
        return mode.equals("plain");
    }

    /** The single cluster port lists no replica if every node leads a group. */
    boolean listsReplicas() {
        return !mode.equals("port");
    }

    List<String> urls() {
        return addresses.stream().map(address -> "rediss://" + address).toList();
    }
}
