internal import ArgumentParser

/// A node ID on the command line: `3`, or `n3` as tables and data directories name it.
struct NodeIDArgument: ExpressibleByArgument, CustomStringConvertible, Sendable {
  let number: UInt64

  init?(argument: String) {
    guard let number = UInt64(argument.dropFirst(argument.first == "n" ? 1 : 0)) else { return nil }
    self.number = number
  }

  var description: String { "\(number)" }
}
