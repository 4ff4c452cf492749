/// The bounds of this module.
package enum Limits {
  /// Nodes of a local cluster: more processes than that help nobody on one machine.
  package static let localNodes = 9
}
