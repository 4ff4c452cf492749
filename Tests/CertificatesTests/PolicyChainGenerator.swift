import SwiftASN1
import X509

/// Generates seeded combinations of the X.509 extensions that concern certificate policies.
struct PolicyChainGenerator {
  private static let named: [[UInt8]] = (1...3).map { [0x06, 2, 0x2A, $0] }
  private static let anyPolicy: [UInt8] = [0x06, 4, 0x55, 0x1D, 0x20, 0]

  private var state: UInt64 = 1

  /// The extensions of one certificate.
  mutating func next() -> [Certificate.Extension] {
    var values: [(arc: UInt, der: [UInt8])] = []
    let policies = (Self.named + [Self.anyPolicy]).filter { _ in pick(2) == 0 }
    if !policies.isEmpty { values.append((32, Self.sequence(policies.flatMap(Self.sequence)))) }
    let mappings = (0..<pick(3)).flatMap { _ in
      Self.sequence(Self.named[pick(3)] + Self.named[pick(3)])
    }
    if !mappings.isEmpty { values.append((33, Self.sequence(mappings))) }
    var constraints: [UInt8] = []
    for tag: UInt8 in [0x80, 0x81] where pick(2) == 0 { constraints += [tag, 1, UInt8(pick(3))] }
    if !constraints.isEmpty { values.append((36, Self.sequence(constraints))) }
    if pick(3) == 0 { values.append((54, [0x02, 1, UInt8(pick(2))])) }
    return values.map { .init(oid: [2, 5, 29, $0.arc], critical: false, value: $0.der[...]) }
  }

  private mutating func pick(_ count: Int) -> Int {
    state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
    return Int(state >> 33) % count
  }

  private static func sequence(_ content: [UInt8]) -> [UInt8] {
    [0x30, UInt8(content.count)] + content
  }
}
