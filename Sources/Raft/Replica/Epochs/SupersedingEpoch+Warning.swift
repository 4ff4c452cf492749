internal import ClientProtocol
internal import RaftTypes
package import WriteAheadLog

extension SupersedingEpoch {
  /// The status warning, phrased to follow the name of the superseded node.
  package var warning: String {
    "\(NodeStatus.supersededWarning) \(epoch.epochText), which responded at the address of voter "
      + "\(voter.number), and accepts no writes; use the recovered cluster, or keep this one with "
      + epoch.dismissCommand
  }
}
