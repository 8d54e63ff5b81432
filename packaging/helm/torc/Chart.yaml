apiVersion: v2
name: torc
description: A Redis-compatible store, as one server or as a replicated cluster
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.25.0-0"
