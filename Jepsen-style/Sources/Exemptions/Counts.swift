/// A counter for each case of an enum. Encoded by name, so it does not depend on the cases' order.
package struct Counts<Key: CaseIterable & RawRepresentable<String>>: Hashable, Sendable, Codable {
  // Holds no zeros, so that equal counts compare equal.
  private var counts: [String: Int] = [:]

  package init() {}

  package subscript(key: Key) -> Int {
    get { counts[key.rawValue] ?? 0 }
    set { counts[key.rawValue] = newValue == 0 ? nil : newValue }
  }

  /// The keys that were counted, in the order of their declaration.
  package var keys: [Key] { Key.allCases.filter { self[$0] != 0 } }

  package mutating func add(_ key: Key) { self[key] += 1 }

  package static func += (a: inout Counts, b: Counts) {
    for key in b.keys { a[key] += b[key] }
  }
}
