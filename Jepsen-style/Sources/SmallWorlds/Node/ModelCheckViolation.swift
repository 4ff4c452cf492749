/// A safety or liveness violation found by the model checker or a connectivity trial.
public struct ModelCheckViolation: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String

  init(_ description: String) { self.description = description }
}
