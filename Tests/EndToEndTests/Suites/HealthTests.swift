import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Health", .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct HealthTests {
    /// The states spend their time waiting, so several run at once.
    private static let batches = (0..<7).map { first in
      stride(from: first, to: BadState.all.count, by: 7).map { BadState.all[$0] }
    }

    @Test(
      "every surface agrees with real requests, and doctor names the cause first",
      arguments: batches)
    func badStates(batch: [BadState]) async {
      await withTaskGroup { group in
        for state in batch { group.addTask { await check(state) } }
      }
    }

    private func check(_ state: BadState) async {
      do {
        try await SecureSite.use { site in
          try await site.bringUp()
          try await state.inflict(site)
          // A fault takes up to 5 s to notice, and a dead connection 11 s.
          let deadline = ContinuousClock.now + .seconds(60)
          var found = try await disagreements(in: site, state)
          while !found.isEmpty, .now < deadline { found = try await disagreements(in: site, state) }
          #expect(found.isEmpty, "\(state.testDescription)")
        }
      } catch {
        Issue.record(error, "\(state.testDescription)")
      }
    }

    private func disagreements(in site: SecureSite, _ state: BadState) async throws -> [String] {
      let client = "\(site.user) --endpoints \(site.urls) --timeout 3s"
      let value = String(repeating: "1", count: 17 << 10)
      async let isWritten = site.succeeds("kvctl put app/a \(value) \(client)")
      async let isSmallWritten = site.succeeds("kvctl put app/small 1 \(client)")
      async let isRead = site.succeeds("kvctl get app/first \(client)")
      let status = try await site.sh("kvctl status -o json")
      let cluster = JSONFields(status.output)
      let health = JSONFields(cluster["health"] ?? "")
      let (verdict, isOutage) = (health["verdict"] ?? "none", health["outage"] == "true")
      let (written, read) = try await (isWritten, isRead)
      guard state.verdicts.contains(verdict) else {
        return ["the verdict is \(verdict): \(status)"]
      }

      let leader = site.cluster.endpoint(cluster["leader"].flatMap { Int($0) } ?? 2)
      let curl = "curl -sf -m 3 --cacert \(site.ca) -u ann:\(SecureSite.password)"
      async let isWrittenByGRPC = site.succeeds(
        "etcdctl put app/b \(value) \(site.user) --endpoints https://\(leader) --command-timeout 3s"
      )
      async let isVIPServed = site.succeeds("\(curl) https://\(site.cluster.vip)/v1/status")
      // Without a healthy node, an unhealthy one holds the address, so only a request can tell.
      async let isAddressDown = site.succeeds(
        "kvctl address ls --timeout 1s >list; grep -q 10.77.0.50 list; ! curl -m 1 10.77.0.50:9")
      async let check = site.sh("kvctl status --check")
      async let userCheck = site.sh("kvctl status --check \(client)")
      async let metrics = site.sh("\(curl) https://\(leader)/metrics")
      async let top = site.sh("timeout -s INT 3 kvctl top")
      async let doctor = site.sh("kvctl doctor -o json --data c")

      var found: [String] = []
      func expect(_ isTrue: Bool, _ text: String) { if !isTrue { found.append(text) } }
      expect((health["writes"] == "working") == written, "writes: \(written), \(status)")
      let small = try await isSmallWritten
      expect(["working", "limited"].contains(health["writes"]) == small, "small writes: \(small)")
      expect(try await written == isWrittenByGRPC, "writes over gRPC differ")
      expect((health["reads"] == "working") == read, "reads: \(read), \(status)")
      let (vip, address) = try await (isVIPServed, isAddressDown)
      // A holder whose certificate has expired still has the VIP.
      expect((health["vip"] == "working") == vip || !read, "VIP: \(vip), \(status)")
      expect(isOutage == (!written || !vip || address), "the outage is not what clients get")
      for result in try await [check, userCheck] {
        expect((result.code != 0) == isOutage, "status --check: \(result)")
      }
      let (page, screen, headline) = try await (metrics, top, check.output.prefix { $0 != "\n" })
      let sample = #"quoin_health_outage{verdict="\#(verdict)"} \#(isOutage ? 1 : 0)"#
      expect(page.output.contains(sample) || page.code != 0 && !read, "metrics lack \(sample)")
      expect(screen.output.contains(headline), "top lacks \(headline): \(screen)")
      // Without the link, the followers could elect no successor.
      expect(state.cause != "link_down" || health["tolerated_failures"] == "0", "the tolerance")
      let report = try await doctor
      let first = JSONFields(report.output)["findings"]?.split(separator: "\"").dropFirst(3).first
      expect(first == state.cause[...] && report.code == 1, "doctor: \(report.output.prefix(1500))")
      expect(JSONFields(report.output)["verdict"] == verdict, "doctor has another verdict")
      return found
    }

    @Test("doctor finds nothing under load, and changes nothing")
    func healthy() async throws {
      try await SecureSite.use { site in
        try await site.bringUp()
        // An idle node still creates spare segments, and records its synced end.
        let listing = "ls -R --ignore=wal c/*/; nft list ruleset"
        let before = try await site.require(listing)
        let logs = site.cluster.ids.map { site.cluster.log(of: $0).utf8.count }
        try await site.require("kvctl doctor --data c")
        #expect(try await site.require(listing) == before)
        for (id, offset) in zip(site.cluster.ids, logs) {
          let added = String(site.cluster.log(of: id).utf8.dropFirst(offset)) ?? ""
          #expect(!added.contains(" warning ") && !added.contains(" error "), "\(added)")
        }
        try site.background("kvctl bench put --seconds 60 --rate 3000 --keys 1000")
        try await site.retry("kvctl ls bench/ --limit 1 | grep bench")
        for flags in ["--data c", "\(site.user) --endpoints https://\(site.cluster.endpoint(2))"] {
          let output = try await site.require("kvctl doctor --verbose " + flags)
          #expect(output.contains("no problems found") && output.contains("n3 reaches n2"))
        }
      }
    }

    @Test("doctor checks a node that is slow to verify its password")
    func slowPassword() async throws {
      try await SecureSite.use { site in
        try await site.bringUp()
        let flags = "\(site.user) --endpoints https://\(site.cluster.endpoint(2))"
        // The wrong passwords keep node 1 busy until their requests are canceled.
        let output = try await site.require(
          """
          kvctl status \(flags)
          for n in $(seq 30); do
            curl -s -m 4 --cacert \(site.ca) -u ann:wrong$n \\
              https://\(site.cluster.endpoint(1))/v1/status >/dev/null &
          done
          sleep 1
          kvctl doctor --verbose \(flags)
          """)
        #expect(output.contains("n1 reaches n2"))
      }
    }

    @Test("a bundle has the configuration, logs, addresses and rules, and no planted secret")
    func bundle() async throws {
      try await SecureSite.use { site in
        try await site.startGuard()
        try await site.bringUp()
        let log = site.cluster.directory(1) + "/kvnode.log"
        try site.start(1, flags: site.guardFlags + " --log-level debug")
        try await site.retry("kvctl put app/planted-key planted-value \(site.user)")
        try await site.retry(
          "kvctl address add 10.77.0.51 --name db --yes && ip address | grep 10.77.0.51")
        let token = try await site.require("kvctl member token --data c")
        try await site.require(
          """
          kvctl address add 10.77.0.50 --check 'http://127.0.0.1:9/planted?token=planted-query'
          kvctl balancer add lb 10.77.0.52:80 --backend-prefix planted/ --backend-check /planted
          kvctl quota set planted-quota/ --keys 0 && kvctl put planted/backend malformed
          kvctl login https://\(site.cluster.endpoint(2)) \(site.user)
          cp \(site.cluster.launcher.spec(1).log) \(log)
          printf '%s\\n' 'x.php: Fatal error: planted-hook' '12:00 Draining node planted-hook' \\
            'kvnode: vip.command: "run planted-old" is invalid; expected a path' >>\(log)
          printf '%s\\n' '# planted-comment' 'pasword: planted-unknown' 'a:planted-name: 1' \\
            'cluster.secret: planted-secret' >>\(site.cluster.configuration(1))
          echo 'backup.command: curl -u me:planted-argument' >>\(site.cluster.configuration(2))
          """)
        let result = try await site.sh("kvctl doctor --data c --bundle bundle.txt")
        #expect(result.code == 1 && result.errors.contains("wrote bundle.txt"), "\(result)")
        let text = TextFile.read(site.scratch + "/bundle.txt")
        for part in [
          "history.keep: 24h", "connected to node 2", #""name":"db""#, #""history":["#,
          "table inet quoin", "[address_down]", "pasword: REDACTED",
          #""backend_prefix":"REDACTED""#, #"{prefix="REDACTED""#,
        ] {
          #expect(text.contains(part), "\(part)")
        }
        let secrets = try await site.require(
          "cat .config/quoin/login; grep -rh -A1 'BEGIN.*PRIVATE' c | grep -v -e --")
        let words = (secrets + token).split(whereSeparator: \.isWhitespace).filter { $0.count > 40 }
        #expect(words.count > 3 && !words.contains { text.contains($0) })
        #expect(text.split(separator: "\n").filter { $0.contains("planted") } == [])
        #expect(try await site.require("stat -c %a bundle.txt") == "600\n")
      }
    }

    @Test("with this machine's node down, doctor finds the other members in its log")
    func ownNodeDown() async throws {
      try await SecureSite.use { site in
        try await site.bringUp()
        try site.cluster.kill(1)
        try await site.require("mkdir own; mv c/n1 own")
        let report = try await site.sh("unset QUOIN_ENDPOINTS; kvctl doctor --data own")
        for part in ["[node_stopped]", "n2 cannot connect to the peer port of n1"] {
          #expect(report.output.contains(part), "\(report)")
        }
        let mistake = try await site.sh("kvctl doctor --cacert own/n1/tls/authority.pem --user a:b")
        #expect(mistake.code == 1 && mistake.output.hasPrefix("warning"), "\(mistake)")
      }
    }

    @Test("after a power cut, one host lists its addresses and pins them all")
    func pinAll() async throws {
      try await SecureSite.use { site in
        try await site.startGuard()
        try await site.bringUp()
        try site.start(1, flags: site.guardFlags)
        try await site.retry(
          """
          kvctl address add 10.77.0.50 --name web --yes
          kvctl address add 10.77.0.51 --name db --nodes 1,2 --yes
          kvctl address add 10.77.0.52 --name other --nodes 3 --yes
          ip address | grep 10.77.0.51
          """)
        let pin = "kvctl address pin --all --force --endpoints \(site.cluster.endpoint(1))"
        #expect(try await site.sh(pin + " --yes").errors.contains("has a quorum"))
        site.cluster.killAll()
        try await site.drop("tcp dport 7391-7393")
        try site.start(1, flags: site.guardFlags)
        try site.start(2)
        try await site.retry("kvctl status --endpoints \(site.cluster.endpoint(1)) | grep 'db at'")
        let refused = try await site.sh(pin + " --yes")
        #expect(refused.code == 1 && refused.errors.contains("node 2 responds"), "\(refused)")
        try site.cluster.kill(2)
        let unconfirmed = try await site.sh(pin)
        #expect(unconfirmed.code == 2 && unconfirmed.errors.contains("10.77.0.50, 10.77.0.51 and"))
        #expect(try await !site.succeeds("ip address | grep 10.77.0.5"))
        try await site.require(pin + " --yes")
        let held = try await site.require("ip -o address | grep -o '10.77.0.5.' | sort")
        #expect(held == "10.77.0.50\n10.77.0.51\n")
      }
    }
  }
}
