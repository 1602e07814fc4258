# docker build -f deploy/docker/Dockerfile -t ringraft .
# With --target redis, the image has the default command and the user handling of Redis's.

# make image replaces this stage with a directory. The other stages must have no RUN: they are built without an emulator.
FROM golang:1.27 AS build
COPY deploy/docker/rootfs.sh /
RUN /rootfs.sh "$(dpkg --print-architecture)" /rootfs
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/ringraft/cpu.pgo -ldflags=-s -o /ringraft ./cmd/ringraft

FROM scratch AS base
COPY --from=build /rootfs /
COPY deploy/docker/entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY LICENSE NOTICE THIRD_PARTY_LICENSES /usr/share/doc/ringraft/
COPY --from=build /ringraft /ringraft
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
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

FROM base AS default
USER 65532:65532
CMD ["server"]
