package import AdminSupport
internal import Determinism
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

extension RecoveryPlan {
  /// Probes the members, also at the addresses that `kvctl recover address` has recorded.
  func survey(dialer: Dialer) async throws(CommandFailure) -> MemberLivenessSurvey {
    var members = membership.members.values.map(\.place)
    for copy in copies {
      do throws(LogError) {
        let files = PosixFileSystem(root: copy.directory, access: .readOnly)
        members += try MovedMembers.read(files)?.places ?? []
      } catch {
        throw CommandFailure("\(copy.directory): \(error)")
      }
    }
    return await MemberLivenessSurvey(probing: members, dialer: dialer)
  }

  /// Throws if a member may be running. The directories' locks do not show that: a directory may be
  /// a copy, and a member that is believed lost may be serving.
  /// - Parameter ignoresRunning: only warn of such a member.
  package func requireStoppedMembers(
    ignoresRunning: Bool, monitor: any ProgressMonitor, dialer: Dialer
  ) async throws(CommandFailure) {
    // Without certificates a running node cannot be identified, but still counts as running.
    for copy in copies { try? dialer.encrypt(asStartingNodeIn: copy.directory) }
    let advice =
      "recovering beside a running member would split the cluster: stop every node and pass its "
      + "data directory too, or pass --ignore-running if that is not a member"
    try await survey(dialer: dialer).requireStopped(
      in: { $0 == cluster }, advice: ignoresRunning ? nil : advice, monitor: monitor)
  }
}
