import Determinism
import NetworkTypes

/// The rules with which a frame on the loopback interface extends one lease. A transaction would
/// change the ruleset's generation, and so restart every program that is reading it (decision 85).
///
///     set until_1 { typeof meta time; flags dynamic,timeout }
///     chain lease_1 { meta time | COARSE @until_1 meta time | ALL @until_1 accept; FINE too }
///     chain renewals { SECRET goto renew_1 }
///     chain renew_1 { STEP 32 update @until_1 { TIMER timeout 352ms }; update @until_1 { KEY } }
///
/// A key is the last nanosecond of a slice of wall-clock time, and permits that slice. The timer is
/// the key that every time yields with all bits set. A rule's timeout is a constant, so the frame
/// selects one of several rules.
struct PacketRenewal {
  static let dispatchChain = "renewals"

  /// IPPROTO_EXPERIMENTAL (RFC 3692). Sending it needs CAP_NET_RAW.
  private static let protocolNumber: UInt8 = 253
  /// The payload follows an ARP packet, or an IPv4 header that is padded to the same length. Older
  /// kernels cannot load from an offset above 255.
  private static let (secretOffset, stepOffset, timerOffset, keysOffset) = (28, 36, 40, 48)
  private static let timer = UInt64(Int64.max)
  /// The longest timeout spans at most this many coarse slices, each of eight fine ones.
  private static let coarseSlices: UInt64 = 11
  /// The keys in a frame: the coarse time slices plus a partial one, seven fine slices, and a
  /// receipt key, which the sender looks up to confirm the renewal.
  private static let keyCount = Int(coarseSlices) + 1 + 7 + 1

  /// Never reused, so that a delayed frame cannot affect a later set.
  let number: Int
  private let secret = ByteOrder.host(UInt64.random(in: .min ... .max))
  private let stepMilliseconds: UInt64
  private let coarseMask: UInt64

  /// - Parameter timeout: that of a typical renewal, in milliseconds. Later ones may be a quarter
  ///   longer.
  init(_ number: Int, timeout: UInt64) {
    self.number = number
    stepMilliseconds = timeout * 5 / 4 / Limits.renewalSteps + 1
    let slice = stepMilliseconds * Limits.renewalSteps * 1_000_000 / Self.coarseSlices
    coarseMask = .max >> slice.leadingZeroBitCount
  }

  var set: String { "until_\(number)" }
  private var chain: String { "renew_\(number)" }
  private var fineMask: UInt64 { coarseMask >> 3 }

  private var steps: [UInt64] {
    (1...Limits.renewalSteps).filter { $0 * stepMilliseconds >= Limits.longestJiffy.milliseconds }
  }

  // MARK: Rules

  func add(acceptingIn lease: String, in batch: inout NFTablesBatch) {
    batch.addPacketSet(
      set, key: (43, 8), size: Limits.renewalKeys,
      milliseconds: stepMilliseconds * Limits.renewalSteps, declaredAs: .wallClock)
    batch.addChain(chain)
    func load(_ offset: Int) -> NFTablesExpression { .load(.network, offset: offset, count: 8) }
    for step in steps {
      // A saved element fails to load if it expires later than the timeout of its creation.
      batch.addRule(
        to: chain,
        [.load(.network, offset: Self.stepOffset, count: 1), .compare(.equal, [UInt8(step)])],
        [load(Self.timerOffset), .insert(into: set), load(Self.timerOffset)],
        [.update(set, timeout: .milliseconds(step * stepMilliseconds))])
    }
    // The receipt comes last, and the rule ends at the first key that does not fit.
    batch.addRule(
      to: chain, (0..<Self.keyCount).flatMap { [load(Self.keysOffset + 8 * $0), .update(set)] })
    batch.addRule(to: chain, [.drop])

    func contains(_ mask: UInt64) -> [NFTablesExpression] {
      [.load(.wallClock), .setBits(ByteOrder.host(mask)), .member(of: set)]
    }
    for mask in [coarseMask, fineMask] {
      batch.addRule(to: lease, contains(mask), contains(Self.timer), [.accept])
    }
  }

  func addDispatch(in batch: inout NFTablesBatch) {
    let match: [NFTablesExpression] =
      batch.table.family == .arp
      ? [.load(.inputType), .compare(.equal, FenceRules.loopback)]
      : [.load(NFTablesExpression.MetaKey.transport), .compare(.equal, [Self.protocolNumber])]
    batch.addRule(
      to: Self.dispatchChain, match,
      [.load(.network, offset: Self.secretOffset, count: 8), .compare(.equal, secret)],
      [.go(to: chain)])
  }

  func delete(in batch: inout NFTablesBatch) {
    batch.delete(chain: chain)
    batch.delete(set: set)
  }

  // MARK: Frames

  /// One frame for each table, the timeout that they start, and the key that proves their effect.
  /// Nil if no step fits the deadlines.
  func frames(for deadlines: FenceDeadlines)
    -> (frames: [[UInt8]], timeout: TimeSpan, receipt: [UInt8])?
  {
    let (step, end) = (deadlines.timeout / stepMilliseconds, deadlines.wallDeadline)
    guard steps.contains(step) else { return nil }
    let timeout = step * stepMilliseconds
    var time = end - deadlines.timeout * 1_000_000
    var keys: [UInt64] = []
    for mask in [coarseMask, fineMask] {
      while time | mask < end, keys.count < Self.keyCount - 1 {
        keys.append(time | mask)
        time = (time | mask) + 1
      }
    }
    // Keys for time slices are odd, so an even receipt key lets no packet pass.
    let receipt = end & ~1
    keys += repeatElement(keys.first ?? receipt, count: Self.keyCount - 1 - keys.count)
    let payload =
      secret + [UInt8(step), 0, 0, 0] + ([Self.timer] + keys + [receipt]).flatMap(ByteOrder.host)
    return (
      [Self.arpFrame(payload), Self.ipFrame(payload)], .milliseconds(timeout),
      ByteOrder.host(receipt)
    )
  }

  private static func arpFrame(_ payload: [UInt8]) -> [UInt8] {
    // Ethernet and IPv4, with the operation 0, which the kernel would ignore.
    ethernet(ARPFrame.etherType) + [0, 1, 8, 0, 6, 4] + [UInt8](repeating: 0, count: 22) + payload
  }

  private static func ipFrame(_ payload: [UInt8]) -> [UInt8] {
    var header: [UInt8] = [0x45, 0] + ByteOrder.network(UInt16(secretOffset + payload.count))
    header += [0, 0, 0x40, 0, 1, protocolNumber, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1]
    header.replaceSubrange(10..<12, with: ByteOrder.network(InternetChecksum.of(header)))
    return ethernet(IPAddress.Family.v4.etherType) + header + [UInt8](repeating: 0, count: 8)
      + payload
  }

  private static func ethernet(_ type: UInt16) -> [UInt8] {
    [UInt8](repeating: 0, count: 12) + ByteOrder.network(type)
  }
}
