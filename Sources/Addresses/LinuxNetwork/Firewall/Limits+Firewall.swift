import Determinism

extension Limits {
  enum Firewall {
    /// Time between the starts of two scans. A caller that polls every 500 ms gets one a second.
    static let scanInterval = TimeSpan.milliseconds(900)
    /// Age at which a result is recomputed for unchanged rules, because routes change too.
    static let resultLifetime = TimeSpan.seconds(3)
    /// The result for traffic that has not been queried for this long is discarded.
    static let idleLifetime = TimeSpan.seconds(10)
    /// How long a missing first result is an error. A firewall that is merely large must not keep
    /// the host from holding addresses.
    static let firstResultTimeout = TimeSpan.seconds(2)
    /// CPU time per call. ufw and firewalld take 3 ms to scan, and a scan that fits in one call
    /// overlaps none of Quoin's transactions.
    static let scanTimePerCall = TimeSpan.milliseconds(4)
    static let evaluationTimePerCall = TimeSpan.milliseconds(1)
    /// CPU time per window, for each of scanning and evaluating. It keeps a burst of 256 calls well
    /// below the shortest lease, 80 ms.
    static let timePerWindow = TimeSpan.milliseconds(6)
    static let window = TimeSpan.milliseconds(100)
    /// Maximum rules in a chain or legacy table, elements in a set, and chains in a listed family.
    /// That many take a few milliseconds to read.
    static let objectSize = 1000
    /// Maximum size of a legacy table, whose rules take 150 to 500 bytes.
    static let legacyTableBytes = 512 * objectSize
    /// Maximum rules, elements and queries per scan. ufw and firewalld need a few hundred.
    static let scanSize = 3000
    /// The part of a scan that NAT chains may use. kube-proxy has thousands of them.
    static let natScanSize = 256
    /// Maximum tables or chains listed, including Quoin's own: at most 3,000 in a family.
    static let listSize = 8192
    /// Maximum rules and set elements compared with one packet in one base chain. Only a large set
    /// that many rules share exceeds it.
    static let comparisons = 2 * scanSize
    /// The kernel's NFT_JUMP_STACK_SIZE.
    static let jumpDepth = 16
    /// A message must fit in the reason of a host condition.
    static let messageBytes = 249
  }
}
