# docker build -f deploy/docker/Dockerfile -t ringraft .
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/ringraft/cpu.pgo -ldflags=-s -o /ringraft ./cmd/ringraft && mkdir -m 0700 /data && mkdir -p -m 1777 /rootfs/tmp

FROM scratch
COPY --from=build /ringraft /ringraft
# For relays to webhooks, NATS and Kafka over TLS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# ringraft reconcile sorts in /tmp.
COPY --from=build /rootfs /
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
VOLUME /data
ENV RINGRAFT_DATA=/data/node
# Without RINGRAFT_ID, the node is one Redis on port 6379. It then needs RINGRAFT_REQUIREPASS, certificates or --insecure.
ENV RINGRAFT_BIND=0.0.0.0
EXPOSE 6379
STOPSIGNAL SIGTERM
ENTRYPOINT ["/ringraft"]
CMD ["server"]
