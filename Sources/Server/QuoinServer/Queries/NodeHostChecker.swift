import ClientProtocol
import Determinism
import HostProbes
import KeyValueStore
import NIOCore
import RaftCore
import RaftTypes
import Replica

/// Runs this node's tests for `kvctl doctor`. Confined to the replica thread.
final class NodeHostChecker {
  /// The pause between two runs, so that no caller can keep the disk or the peers busy.
  private static let pause = Duration.milliseconds(250)

  private var nextStart = ContinuousClock.now

  func run(
    _ node: ReplicaState, directory: String, on loop: any EventLoop,
    _ completion: @escaping ([HostCheck]) -> Void
  ) {
    let (id, membership) = (node.settings.id, node.core.membership)
    let heartbeat = Duration.nanoseconds(node.settings.consensus.heartbeat.nanoseconds)
    let probes = (membership?.members.values ?? []).filter { $0.id != id }.map { member in
      let areVoters = [id, member.id].allSatisfy { membership?.isVoter($0) == true }
      return PathProbe(to: member, roundTripLimit: areVoters ? heartbeat : nil)
    }
    loop.makeFutureWithTask { [nextStart] in
      try? await Task.sleep(until: nextStart)
      async let disk = DiskProbe.check(directory, on: loop)
      var paths: [HostCheck] = []
      for task in probes.map({ probe in Task { await probe.run(on: loop) } }) {
        paths += await task.value
      }
      return await disk + paths + Self.limits
    }.assumeIsolated().whenSuccess { checks in
      self.nextStart = .now + Self.pause
      completion(checks)
    }
  }

  private static var limits: [HostCheck] {
    guard let limit = FileDescriptorLimit.limit else { return HostSettings.connectionTracking }
    // Counting fails if no descriptor is left.
    let used = FileDescriptorLimit.openCount ?? limit
    return [HostSettings.usage("open_files", used, of: limit, "open files (LimitNOFILE)")]
      + HostSettings.connectionTracking
  }
}
