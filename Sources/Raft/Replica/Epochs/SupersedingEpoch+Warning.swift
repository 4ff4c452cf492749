internal import ClientProtocol
internal import RaftTypes
package import WriteAheadLog

extension SupersedingEpoch {
  /// The status warning that a disaster recovery has replaced this node's cluster. The text omits
  /// its subject, because it is shown after the node's name.
  package var warning: String {
    "\(StatusPhrase.superseded) \(epoch.epochText), which responded at the address of "
      + "voter \(voter.number), and accepts no writes; use the recovered cluster, or keep this one "
      + "with \(epoch.dismissCommand)"
  }
}
