import ClusterHarness
import Testing

extension Cluster {
  /// Runs a script as `expectScript` does, on a machine of its own: it has an empty `/etc/quoin`,
  /// `/var/lib` and `/var/backups`, no systemd, the user `quoin`, and 10.77.0.1 to 10.77.0.4 on
  /// `eth0`, which leads nowhere. All its processes end with it.
  ///
  /// `has IP` tells whether the address is on `eth0`, `never COMMAND…` expects a command to fail
  /// for some seconds, and `finish PID…` stops processes.
  static func expectOnMachine(_ script: String, sourceLocation: SourceLocation = #_sourceLocation)
    async throws
  {
    let prelude = """
      set -ex; mkdir etc work
      mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work /etc
      for path in /run /var/lib /var/backups; do mount -t tmpfs -o mode=755 none $path; done
      rm -rf /etc/quoin; mkdir /etc/quoin; sed -i /^quoin:/d /etc/passwd
      echo quoin:x:900:900::/var/lib/quoin:/bin/false >>/etc/passwd
      ip link set lo up; ip link add eth0 up type bridge
      for n in 1 2 3 4; do ip address add 10.77.0.$n/24 dev eth0; done
      has() { ip -o address | grep -q " $1/"; }
      never() { for _ in $(seq 30); do ! "$@" || return; sleep 0.2; done; }
      finish() { kill "$@"; wait "$@" || true; }
      """
    try await use(starting: false) { cluster in
      try TestDirectory.write(
        Array("\(prelude)\n\(script)\n".utf8), to: cluster.scratch.path + "/machine.sh")
      // An overlay cannot keep its changes on every file system, so the script gets a tmpfs.
      try await cluster.expectScript(
        """
        export -f within fails; mkdir machine
        unshare --net --mount --pid --fork --kill-child --mount-proc \\
          bash -c 'mount -t tmpfs -o mode=755 none machine && cd machine && . ../machine.sh'
        """, sourceLocation: sourceLocation)
    }
  }
}
