/// A failure of the test harness itself, as opposed to a bug in Quoin.
package struct HarnessError: Error, CustomStringConvertible {
  package let description: String

  package init(_ description: String) { self.description = description }
}
