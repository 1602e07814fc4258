// Package monitors watches a cluster with the tools that operators of Redis have: Prometheus with redis_exporter, and Telegraf. The test
// causes each state that the usual alerts are for, and sees the alert fire and end. ".ci/run monitors" installs the tools, and runs it.
package monitors
