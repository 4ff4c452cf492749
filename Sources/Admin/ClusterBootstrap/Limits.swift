/// Resource limits of the ClusterBootstrap module.
package enum Limits {
  /// The maximum number of nodes in a local cluster. More have no benefit on one machine.
  package static let localNodes = 9
}
