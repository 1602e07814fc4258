// The options of clients that know only Sentinels. docs/clients.md shows them.
import { readFileSync } from "node:fs";

const { ADDRESS, LOGIN_CA, LOGIN_USER: username, LOGIN_PASSWORD: password } = process.env;
const tls = LOGIN_CA && { ca: readFileSync(LOGIN_CA) };
const sentinels = ADDRESS.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});

export const ioredisOptions = {
  name: "mymaster", sentinels, username, password,
  tls, sentinelTLS: tls, enableTLSForSentinelMode: Boolean(tls),
  failoverDetector: true,
  sentinelCommandTimeout: 500,
  sentinelReconnectStrategy: () => 500,
  connectTimeout: 500,
  disconnectTimeout: 100,
};

const socket = { tls: Boolean(tls), ...tls, connectTimeout: 500, socketTimeout: 500 };
export const nodeRedisOptions = {
  name: "mymaster", sentinelRootNodes: sentinels,
  sentinelClientOptions: { socket, pingInterval: 200 },
  nodeClientOptions: { socket, pingInterval: 200, username, password },
};
