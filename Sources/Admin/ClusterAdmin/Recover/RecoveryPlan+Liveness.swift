package import AdminSupport
internal import Determinism
package import Epochs
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

extension RecoveryPlan {
  /// Checks which members are running. Probes both the addresses in the membership and any new
  /// addresses recorded by `kvctl recover address`.
  func survey(dialer: Dialer) async throws(CommandFailure) -> MemberLivenessSurvey {
    var members = membership.members.values.map(\.place)
    for copy in copies {
      do throws(LogError) {
        let files = PosixFileSystem(root: copy.directory, access: .readOnly)
        members += try MemberAddressOverrides.read(files)?.places ?? []
      } catch {
        throw CommandFailure("\(copy.directory): \(error)")
      }
    }
    return await MemberLivenessSurvey(probing: members, dialer: dialer)
  }

  /// Throws if a member may still be running. Locking the data directories is not enough: a
  /// directory may be a copy, and a member believed lost may still be serving.
  /// - Parameter ignoresRunning: If true, a running member only causes a warning.
  /// - Returns: Whether a member may be running.
  package func requireStoppedMembers(
    ignoresRunning: Bool, monitor: any ProgressMonitor, dialer: Dialer
  ) async throws(CommandFailure) -> Bool {
    // Load the nodes' certificates if possible. Without them, a TLS node cannot be identified, but
    // the probe still counts it as running.
    for copy in copies { try? dialer.encrypt(asStartingNodeIn: copy.directory) }
    let advice =
      "recovering beside a running member would split the cluster: stop every node and pass its "
      + "data directory too, or pass --ignore-running if that is not a member"
    return try await survey(dialer: dialer).requireStopped(
      in: { $0 == cluster }, advice: ignoresRunning ? nil : advice, monitor: monitor)
  }
}
