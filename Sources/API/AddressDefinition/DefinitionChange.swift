package import NetworkTypes

/// One field in which two definitions differ. A nil value is unset.
package struct DefinitionChange: Hashable, Sendable {
  /// The balancer that has the field, or nil for a field of the address itself. Adding or removing
  /// a balancer shows as a change of its `port`.
  package let balancer: ListenerPort?
  package let field: String
  package let old: String?
  package let new: String?

  package init(balancer: ListenerPort?, field: String, old: String?, new: String?) {
    (self.balancer, self.field, self.old, self.new) = (balancer, field, old, new)
  }
}

extension ServiceAddressDefinition {
  /// Compares the canonical forms, or an invalid definition as it is. Balancers are matched by port
  /// and protocol; their order has no effect.
  package func differences(to other: Self) -> [DefinitionChange] {
    let (old, new) = ((try? canonical()) ?? self, (try? other.canonical()) ?? other)
    let existing = old.balancers.map(\.listener)
    let added = new.balancers.map(\.listener).filter { !existing.contains($0) }
    return Self.changes(old, new, in: nil)
      + (existing + added).flatMap { Self.changes(old.balancer($0), new.balancer($0), in: $0) }
  }

  func balancer(_ listener: ListenerPort) -> Balancer? {
    balancers.first { $0.listener == listener }
  }

  private static func changes<Record: DefinitionRecord>(
    _ old: Record?, _ new: Record?, in balancer: ListenerPort?
  ) -> [DefinitionChange] {
    Record.fields.map {
      DefinitionChange(
        balancer: balancer, field: $0.key, old: old.flatMap($0.text), new: new.flatMap($0.text))
    }.filter { $0.old != $0.new }
  }
}
