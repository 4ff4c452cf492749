apiVersion: v2
name: quoin
description: A Raft key-value cluster with etcd's API, with TLS, authentication and backups
type: application
version: 0.4.0
appVersion: 0.4.0
# From 1.27 on, a StatefulSet recreates a deleted volume claim of a pending pod.
kubeVersion: ">=1.27.0-0"
