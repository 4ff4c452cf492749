# The image's configuration. Set QUOIN_CLUSTER_FOUNDERS to the founders' host names, and any other
# key as a QUOIN_... variable too. The Helm chart replaces this file.
node:
  data: /var/lib/quoin/data
listen:
  client: "[::]:7379"
  peer: "[::]:7380"
cluster:
  secret: /etc/quoin-secret
history:
  keep: 24h, 1000000
