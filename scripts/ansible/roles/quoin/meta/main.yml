galaxy_info:
  description: Installs, sets up and upgrades a Quoin cluster.
  license: Apache-2.0
  min_ansible_version: "2.14"
dependencies: []
