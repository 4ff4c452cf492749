internal import ClientProtocol
internal import RaftTypes
package import WriteAheadLog

extension Supersession {
  /// Continues a sentence that begins with the superseded node.
  package var remark: String {
    "\(NodeStatus.supersededRemark) \(epoch.epochText), which responded at the address of voter "
      + "\(voter.number), and accepts no writes; use the recovered cluster, or keep this one with "
      + epoch.dismissCommand
  }
}
