# Values of the Helm chart for TestChart.
users:
  - {name: ops, may: admin}
  - {name: shop, writes: "shop:", may: scan}
scaleDown: {enabled: true}
serviceMonitor: {enabled: true}
password: {secret: redis}
redisTLS: {enabled: false}
redisCluster: {enabled: true, ports: 2}
