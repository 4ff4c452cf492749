/// A safety or liveness violation found by the model checker or a connectivity trial.
package struct ModelCheckViolation: Error, Hashable, Sendable, CustomStringConvertible {
  package let description: String

  init(_ description: String) { self.description = description }
}
