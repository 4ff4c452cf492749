import Determinism
import Glibc
import NetworkTypes
import ProcessSupport
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Renewal by packets")
  struct RenewalKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]
    private static let lease = TimeSpan.seconds(1)

    /// NFT_MSG_GETGEN.
    private static func generation(of holder: VIPHolder) throws -> UInt32? {
      let query = NetlinkMessage(10 << 8 | 16, [], header: [0, 0, 0, 0])
      return try holder.socket.opened().get(query, "read").attributes(after: 4)[number: 1]
    }

    /// Renews until the deadline of the last transaction has passed, and returns the last deadline.
    /// Only frames have kept the fence open by then.
    @discardableResult
    private static func renewByPackets(_ holder: VIPHolder) throws -> Instant {
      var (known, since) = (try generation(of: holder), BootClock.now())
      for _ in 0..<400 {
        let deadline = BootClock.now() + lease
        _ = try holder.open(until: deadline)
        let current = try generation(of: holder)
        if current != known { (known, since) = (current, BootClock.now()) }
        if BootClock.now() > since + lease { return deadline }
        usleep(50_000)
      }
      throw NamespaceLab.SetupError(description: "renewals keep changing the generation")
    }

    private static func sleep(until deadline: Instant) {
      usleep(UInt32(deadline.since(BootClock.now()).nanoseconds / 1000))
    }

    private static func isSilent(_ vip: IPAddress, to client: LabHost) throws -> Bool {
      try !client.isAnswered(about: vip) && !client.canReach(vip)
    }

    @Test("frames keep the fence open, and it closes by the deadline", arguments: addresses)
    func expiry(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        let deadline = try Self.renewByPackets(holder)
        let last = try VIPProber(of: vip, on: lab.hosts[1])
          .lastAnsweredProbeTime(until: deadline + .milliseconds(200))
        try lab.check(last < deadline && last + Self.lease / 2 > deadline, "it closes in time")
        try lab.check(Self.isSilent(vip, to: lab.hosts[1]), "it is closed")
        try lab.check(holder.ruleset.limitation(hasTCPBalancer: true) == nil, "nothing is reported")
      }
    }

    /// The test cannot set the host's clocks, so it makes the guard misread one of them.
    @Test("either clock alone closes the fence", arguments: addresses, [false, true])
    func clocks(text: String, isWallClockWrong: Bool) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        Self.sleep(until: try Self.renewByPackets(holder) + .milliseconds(500))
        // A clock that is set back makes later slices current. A frozen guard sends old slices.
        let now = FenceDeadlines.ClockReading.now()
        let offsets: [Int64] = isWallClockWrong ? [0, 800, 1600] : [-990]
        let generation = try Self.generation(of: holder)
        for offset in offsets {
          holder.ruleset.clocks = {
            .init(wall: UInt64(Int64(now.wall) + offset * 1_000_000), boot: now.boot)
          }
          try lab.check(holder.open(until: now.boot + Self.lease), "the frames are sent")
        }
        try lab.check(Self.generation(of: holder) == generation, "there is no transaction")
        Self.sleep(until: BootClock.now() + (isWallClockWrong ? Self.lease : .milliseconds(10)))
        try lab.check(Self.isSilent(vip, to: lab.hosts[1]), "it is closed")
      }
    }

    @Test("a release and a shorter deadline revoke the frames", arguments: [false, true])
    func revocation(isReleased: Bool) async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try Self.renewByPackets(holder)
        if isReleased { try holder.close() }
        let deadline = BootClock.now() + .milliseconds(isReleased ? 0 : 100)
        _ = try holder.open(until: deadline)
        Self.sleep(until: deadline)
        try lab.check(Self.isSilent(vip, to: lab.hosts[1]), "it is closed")
      }
    }

    @Test("a frame without the lease's secret opens nothing")
    func secret() async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        Self.sleep(until: try Self.renewByPackets(holder))
        let deadlines = FenceDeadlines(
          until: BootClock.now() + Self.lease, at: .now(), margin: .zero)
        let forged = deadlines.flatMap(PacketRenewal(1, timeout: Self.lease.milliseconds).frames)
        let socket = try lab.hosts[0].withNamespace { try PacketSocket(.v4) }
        for frame in try NamespaceLab.require(forged).frames {
          try socket.send(frame, on: 1, "send")
        }
        try lab.check(Self.isSilent(vip, to: lab.hosts[1]), "it is closed")
      }
    }

    @Test("a saved ruleset loads anywhere, and stays closed during the lease", arguments: addresses)
    func savedRuleset(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let host = lab.hosts[0]
        let holder = try VIPHolder(vip, on: host)
        try holder.install(forwarding: VIPHolder.forwarding(to: lab.hosts[1].address(like: vip)))
        try Self.renewByPackets(holder)
        try host.sh(
          """
          set -e; saved=$(nft list ruleset); echo "$saved" | grep -q 'set until_'
          echo "$saved" | nft -f -; (echo flush ruleset; echo "$saved") | nft -f -
          echo "$saved" | unshare --net nft -f -
          """)
        try lab.check(Self.isSilent(vip, to: lab.hosts[1]), "it is closed")
      }
    }

    @Test("without a working loopback interface, transactions renew and the guard says so")
    func fallback() async throws {
      try await NamespaceLab.run(hosts: 2, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        try lab.hosts[0].sh(
          "nft 'add table arp t; add chain arp t c { type filter hook input priority -600; }; "
            + "add rule arp t c iif lo drop'")
        for _ in 0..<10 {
          try holder.open()
          try lab.check(lab.hosts[1].isAnswered(about: vip), "it is open")
        }
        try lab.check(
          holder.ruleset.limitation(hasTCPBalancer: true)?.contains("transactions") == true,
          "it is reported")
      }
    }

    @Test("no key permits a time after the deadline, and nearly all before it are covered")
    func slices() throws {
      var random = SeededRandom(seed: 85)
      for _ in 0..<2000 {
        let usual = 50 + random.below(20_000)
        let timeout = usual / 2 + random.below(usual * 3 / 4)
        let end = 1_800_000_000_000_000_000 + random.below(1 << 40)
        let renewal = try #require(
          PacketRenewal(1, timeout: usual).frames(
            for: FenceDeadlines(timeout: timeout, wallDeadline: end)))
        let keys: [UInt64] = stride(from: 14 + 48, to: renewal.frames[0].count, by: 8)
          .compactMap { ByteOrder.host(renewal.frames[0][...], at: $0) }.filter { $0 & 1 == 1 }
        let last = try #require(keys.max())
        #expect(last < end && end - last <= (usual / 25 + 2) * 1_000_000)
        #expect((timeout - usual / 25 - 2...timeout).contains(renewal.timeout.milliseconds))
      }
    }
  }
}
