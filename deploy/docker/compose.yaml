# Three nodes on one machine, for tests: RINGRAFT_SECRET=PASSWORD docker compose -f deploy/docker/compose.yaml up
# Nothing is encrypted. For more than tests, use certificates: see docs/reference/security.md.
x-node: &node
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile}
  restart: unless-stopped # on-failure would leave the nodes down after a reboot
  stop_grace_period: 40s
x-environment: &environment
  RINGRAFT_INIT: n1=n1:7411,n2=n2:7411,n3=n3:7411
  RINGRAFT_NATIVE: 0.0.0.0:7401
  RINGRAFT_PEER: 0.0.0.0:7411
  RINGRAFT_RESP: 0.0.0.0:6379
  RINGRAFT_RESP_CLUSTER: 0.0.0.0:7000 # for cluster clients in this network
  RINGRAFT_LEADER_PLACEMENT: together # so cluster clients also reach the leader of an older cluster
  RINGRAFT_HTTP: 0.0.0.0:7431
  RINGRAFT_ADMIN: 0.0.0.0:7441
  RINGRAFT_HTTP_HOSTS: "n1,n2,n3" # beside addresses and localhost. Other names would let web pages in
  RINGRAFT_IDLE_IF_REMOVED: "true" # else Docker would restart a removed node again and again
  RINGRAFT_INSECURE: "true"
  RINGRAFT_MEMORY: 1GiB # the nodes share a machine
  RINGRAFT_REQUIREPASS: ${RINGRAFT_SECRET:?choose a password for the user default}
  RINGRAFT_USER: default # this and the next are for commands in the containers
  RINGRAFT_SECRET: ${RINGRAFT_SECRET}
services:
  n1:
    <<: *node
    image: ringraft # only here: builds of one tag collide. The others get this image from the build cache
    environment: {<<: *environment, RINGRAFT_ID: n1, RINGRAFT_ADVERTISE_NATIVE: "n1:7401", RINGRAFT_ADVERTISE_PEER: "n1:7411"}
    ports: ["127.0.0.1:7401:7401", "127.0.0.1:6379:6379", "127.0.0.1:7431:7431", "127.0.0.1:7441:7441"]
    volumes: [n1:/data]
  n2:
    <<: *node
    environment: {<<: *environment, RINGRAFT_ID: n2, RINGRAFT_ADVERTISE_NATIVE: "n2:7401", RINGRAFT_ADVERTISE_PEER: "n2:7411"}
    volumes: [n2:/data]
  n3:
    <<: *node
    environment: {<<: *environment, RINGRAFT_ID: n3, RINGRAFT_ADVERTISE_NATIVE: "n3:7401", RINGRAFT_ADVERTISE_PEER: "n3:7411"}
    volumes: [n3:/data]
volumes: {n1: {}, n2: {}, n3: {}}
