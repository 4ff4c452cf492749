# Required, and without a default:
#   quoin_package   the .deb or .rpm file on the control machine
#   quoin_secret    the directory from `kvctl cluster secret` on the control machine
#   quoin_founders  the addresses of the first three to nine machines, in an order that never changes

# The address at which the others reach this machine. A founder finds it by itself.
quoin_address: ""
# The node ID of a machine that is not a founder.
quoin_node_id: ""
# Further arguments of `kvctl setup`, such as [--vip, 10.0.0.100, --balancer].
quoin_options: []
# The directory for backups, or none. By default a new machine gets /var/backups/quoin, and one that
# is set up keeps its setting.
quoin_backup: ""
# Whether machines that have lost their data may found an empty cluster. Give it for one run only,
# with --extra-vars: it fails on a machine that has data.
quoin_reset: false
# Keys of node.yaml, such as {history.keep: 48h}. A key that is removed here keeps its value.
quoin_settings: {}
# A file for `kvctl apply` on the control machine, and whether to remove what it does not list.
quoin_site: ""
quoin_site_prune: false
# How many seconds each step of the installation waits for another package manager.
quoin_lock_timeout: 600
# Whether to run `kvctl cluster upgrade`, after which no node can be rolled back.
quoin_raise_level: false
