/// The values of `listen.users`: whose connections a node serves.
package enum ListenUsers: String, Sendable {
  /// Root, and the owner of the process or of the data directory, on this machine.
  case owner
  case all
}
