/// The result of one pass over the connections that an address's load balancers forward.
package struct FlowScan: Hashable, Sendable {
  package let address: IPAddress
  package var overrides: [FlowOverride] = []
  /// How many overrides were left out because of the limit.
  package var omitted = 0
  /// The traffic of every target.
  package var backends: [BackendObservation] = []

  package init(_ address: IPAddress) { self.address = address }
}
