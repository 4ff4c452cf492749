package import CommandFailures

/// Identifies one restore of a snapshot, such as `64b5f1a2-9c0d1e2f`: the ID's creation time in
/// seconds and a random nonce. All nodes of a restored cluster use the same ID.
///
/// The ID expires after a day to prevent reuse. Restoring again with the same ID gives a voter the
/// same disk identity as before. If that were done for a node that later lost its disk, the cluster
/// would accept it as the same voter although it has forgotten its votes and the entries it
/// acknowledged (pitfall 3).
package struct RestoreID: Hashable {
  let second: UInt32
  let nonce: UInt32

  static let lifetime: UInt32 = 24 * 3600
  /// The number of characters in `text`.
  package static let length = 17

  package init(second: UInt32, nonce: UInt32) {
    self.second = second
    self.nonce = nonce
  }

  init?(_ text: String) {
    let halves = text.split(separator: "-", omittingEmptySubsequences: false)
    guard halves.count == 2, halves.allSatisfy({ $0.utf8.count == 8 }),
      let second = UInt32(halves[0], radix: 16), let nonce = UInt32(halves[1], radix: 16)
    else { return nil }
    self.init(second: second, nonce: nonce)
  }

  var number: UInt64 { UInt64(second) << 32 | UInt64(nonce) }

  /// Whether the ID was created within a day of `now`, in Unix seconds.
  func isFresh(at now: UInt32) -> Bool {
    let distance = now > second ? now - second : second - now
    return distance <= Self.lifetime
  }

  package var text: String {
    func paddedHex(_ number: UInt32) -> String {
      let digits = String(number, radix: 16)
      return String(repeating: "0", count: 8 - digits.utf8.count) + digits
    }
    return "\(paddedHex(second))-\(paddedHex(nonce))"
  }
}

extension RestoreID {
  /// Parses `text` and throws if the ID is invalid or expired. Generates a new ID if `text` is nil.
  /// - Parameter now: The current Unix time in seconds.
  package static func validOrNew(_ text: String?, at now: UInt32, nonce: UInt32)
    throws(CommandFailure) -> RestoreID
  {
    guard let text else { return RestoreID(second: now, nonce: nonce) }
    guard let id = RestoreID(text) else {
      throw CommandFailure(
        "--restore-id is invalid: copy it from the output of the first node's restore",
        status: .usage)
    }
    guard id.isFresh(at: now) else {
      throw CommandFailure(
        "--restore-id \(text) is older than a day; to replace a node that has lost its disk, "
          + "use kvctl member replace; to restore the whole cluster, restore the first node "
          + "without --restore-id")
    }
    return id
  }
}
