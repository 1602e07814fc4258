# docker build -f deploy/docker/Dockerfile -t ringraft .
# With --target redis, the image has the default command and the user handling of Redis's.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/ringraft/cpu.pgo -ldflags=-s -o /ringraft ./cmd/ringraft

FROM debian:13-slim AS base
# Health checks need a shell and redis-cli. Valkey's client has the BSD license.
# The user redis has the id that it has in Redis's image. Any user may create the data directory in /data.
RUN groupadd --system --gid 999 redis && useradd --system --uid 999 --gid redis redis \
 && apt-get update && apt-get install --yes --no-install-recommends valkey-tools && rm -rf /var/lib/apt/lists/* \
 && ln -s /usr/bin/valkey-cli /usr/local/bin/redis-cli \
 && ln -s /ringraft /usr/local/bin/ringraft \
 && ln -s docker-entrypoint.sh /usr/local/bin/redis-server \
 && ln -s docker-entrypoint.sh /usr/local/bin/valkey-server \
 && mkdir -m 1777 /data \
 && redis-cli --version && setpriv --version
COPY deploy/docker/entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY --from=build /ringraft /ringraft
# For relays to webhooks, NATS and Kafka over TLS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
VOLUME /data
ENV RINGRAFT_DATA=/data/node
# Without RINGRAFT_ID, the node is one Redis on port 6379. It then needs RINGRAFT_REQUIREPASS, certificates or --insecure.
ENV RINGRAFT_BIND=0.0.0.0
EXPOSE 6379
STOPSIGNAL SIGTERM
ENTRYPOINT ["docker-entrypoint.sh"]

FROM base AS redis
# The entry point changes to the owner of the data. The group tells it that the operator has chosen no user.
USER 0:65532
CMD ["redis-server"]

FROM base
USER 65532:65532
CMD ["server"]
