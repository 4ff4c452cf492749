package import GuardProtocol

/// Identifies a connection from kvnode. The caller of `GuardReconciler` chooses the number.
package typealias GuardSocketID = Int

/// An action for the caller of `GuardReconciler` to perform.
package enum GuardOutput: Hashable, Sendable {
  case send(GuardPacket<GuardReply>, to: GuardSocketID)
  /// Close the socket. A rejection is sent first, as a bare `GuardReply.unusable`.
  case close(GuardSocketID, rejection: String?)
  /// Write the bytes to the peer sockets that kvnode passed with its latest release notice.
  case sendReleaseNotice([UInt8])
  case log(String)
}
