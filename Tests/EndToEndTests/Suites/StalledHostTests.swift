import ClusterHarness
import Glibc
import Testing

extension EndToEnd {
  @Suite("Stalls on a host", .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct StalledHostTests {
    /// Starts node 3 with a file system at `nfs` that never responds, and kills node 2, so that
    /// every write needs node 3.
    private func startBesideHungMount(_ site: SecureSite, flags: String) async throws {
      try TextFile.write(
        """
        exec 9<>/dev/fuse
        mount -ic -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0,allow_other nfs "$1/nfs"
        sleep 200 & echo $! >"$1/server"
        shift; exec "$@" 9<&-
        """, to: site.scratch + "/hang")
      try site.start(
        3, flags: flags,
        variables: ["unshare", "-m", "sh", "-e", site.scratch + "/hang", site.scratch])
      try site.cluster.kill(2)
      try await site.retry("kvctl put app/a 1 \(site.user) --endpoints \(url(site, 1))")
    }

    private func url(_ site: SecureSite, _ id: Int) -> String {
      "https://\(site.cluster.endpoint(id))"
    }

    private func expect(_ site: SecureSite, reports code: String) async throws {
      try await site.retry(
        "kvctl status -o json | jq -e '.health.problems[] | select(.node == 3 and .code == "
          + "\"\(code)\") | .message | contains(\"does not respond\")'")
    }

    private func repairMount(_ site: SecureSite) async throws {
      let pid = try site.cluster.process(3).pid
      try await site.require(
        "nsenter -m -t \(pid) umount -cl \(site.scratch)/nfs; kill $(cat server)")
    }

    @Test(
      "a node votes, and keeps clients out until its files have loaded",
      arguments: [
        "--audit-file NFS/audit", "--tls-certificate NFS/own.pem --tls-key NFS/own.key",
        "--tls-users NFS/ca.pem",
      ])
    func securityFiles(flags: String) async throws {
      try await SecureSite.use { site in
        try await site.bringUp()
        try await site.useCertificate(lifetime: "+60 days")
        try await site.require("mkdir nfs; cp -p own.pem own.key ca.pem nfs")
        try await startBesideHungMount(
          site, flags: flags.replacing("NFS", with: site.scratch + "/nfs"))
        try await expect(site, reports: "clients_closed")
        let request = "curl -sk -m 3 \(url(site, 3))/livez"
        #expect(try await !site.succeeds(request))
        try await repairMount(site)
        try await site.retry("curl -sf --cacert \(site.ca) \(url(site, 3))/livez")
        try await site.retry("kvctl status --check")
      }
    }

    @Test(
      "a node votes, reports its backups and programs, and stops",
      arguments: [
        ("--backup-to NFS/backups", "backup_failing"),
        ("--backup-to NFS-local --backup-command NFS/copy", "backup_failing"),
        ("--vip-mode command --vip-address 10.77.0.9 --vip-command NFS/move", "vip_unable"),
      ])
    func otherFiles(flags: String, code: String) async throws {
      try await SecureSite.use { site in
        try await site.bringUp()
        try await site.require("mkdir nfs")
        try await startBesideHungMount(
          site, flags: flags.replacing("NFS", with: site.scratch + "/nfs"))
        try await expect(site, reports: code)
        #expect(try await site.cluster.stop(3) == .exit(0))
        try await site.require("kill $(cat server)")
      }
    }

    @Test("a hung certificate does not excuse a missing CA")
    func noPlaintextPeers() async throws {
      try await SecureSite.use { site in
        try await site.require("kvctl cluster init --data one --nodes 1 --vip none; mkfifo hung")
        let result = try await site.sh(
          "timeout 30 kvnode --config one/n1/node.yaml --tls-members on --tls-clients on "
            + "--tls-certificate $PWD/hung --tls-key $PWD/hung")
        #expect(result.code == 1 && result.errors.contains("needs the cluster's CA"), "\(result)")
      }
    }

    @Test("a connection to the VIP outlasts a short freeze of its leader, but not a long one")
    func pause() async throws {
      try await SecureSite.use { site in
        try await site.startGuard()
        try await site.require("kvctl cluster init --data one --nodes 1 --vip none")
        try site.background(
          "kvnode --config one/n1/node.yaml --vip-mode interface --vip-interface eth0 "
            + "--vip-address 10.77.0.9 --vip-port 80 --vip-guard guard 2>one/log")
        try await site.retry("curl -sf -m 1 10.77.0.9/v1/status")
        try TextFile.write(
          """
          import http.client, json, os, signal, time
          connection = http.client.HTTPConnection("10.77.0.9", timeout=10)
          def pid():
              connection.request("GET", "/v1/status")
              return json.load(connection.getresponse())["node"]["pid"]
          node = pid()
          for seconds in (0.6, 2.6):
              os.kill(node, signal.SIGSTOP)
              time.sleep(seconds)
              os.kill(node, signal.SIGCONT)
              time.sleep(0.5)
              try:
                  print("kept" if pid() else "")
              except ConnectionError:
                  print("reset")
          """, to: site.scratch + "/client.py")
        #expect(
          try await site.require("python3 client.py").split(separator: "\n") == ["kept", "reset"])
        try await site.require("grep 'lease expired' one/log")
      }
    }
  }
}
