apiVersion: v2
name: ringraft
description: A Redis-compatible cache that loses no acknowledged write when a node dies
type: application
version: 1.5.0
appVersion: 1.5.0
# A pause before the end of a container, and the zone of a node in a label of its pods.
kubeVersion: ">=1.30.0-0"
