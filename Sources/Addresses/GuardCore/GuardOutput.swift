package import GuardProtocol

/// Identifies a connection from kvnode. The caller of `GuardReconciler` chooses the number.
package typealias GuardSocketID = Int

/// An action for the caller of `GuardReconciler` to perform.
package enum GuardOutput: Hashable, Sendable {
  case send(GuardPacket<GuardReply>, to: GuardSocketID)
  /// The reconciler has already forgotten the socket, so `disconnect` need not follow.
  case close(GuardSocketID)
  /// Write the bytes to the peer sockets that kvnode passed with its latest release notice.
  case sendReleaseNotice([UInt8])
  case log(String)
}
