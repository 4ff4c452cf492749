import ClientProtocol
import Determinism
import NIOCore
import NIOPosix
import NameResolution
import NetworkTypes
import PosixStorage
import RaftTypes
import WriteAheadLog

/// Keeps the addresses of the members' host names current, and saves them in the data directory
/// for a start without DNS. Confined to the node's event loop.
final class MemberNameKeeper {
  /// The last addresses of each name.
  private(set) var addresses = SortedMap<String, [IPAddress]>()
  /// Set while a name's lookup fails.
  private(set) var condition: NodeCondition?
  private let files: PosixFileSystem
  private let ownHosts: [String]
  private let loop: any EventLoop
  private var isSaving = false

  init(_ configuration: NodeConfiguration, _ files: PosixFileSystem, on loop: any EventLoop) {
    (self.files, self.loop) = (files, loop)
    ownHosts = [configuration.client.host, configuration.peer.host]
  }

  /// Call it once a second.
  /// - Parameter unreachable: Members whose names need not resolve. Kubernetes, for one, withdraws
  ///   the name of a deleted pod.
  func update(_ members: [Member], unreachable: Set<NodeID>) {
    func hosts(of members: [Member]) -> [String] {
      members.flatMap { [$0.peerAddress, $0.clientAddress] }.compactMap { HostPort($0)?.host }
        + ownHosts
    }
    let expected = hosts(of: members.filter { !unreachable.contains($0.id) })
    (addresses, condition) = (SortedMap(), nil)
    for host in Set(hosts(of: members)).sorted() where IPAddress(host) == nil {
      let (known, failure) = NameResolver.shared.keep(host)
      addresses[host] = known.compactMap { IPAddress($0) }.sorted()
      guard let failure, condition == nil, !known.isEmpty, expected.contains(host) else { continue }
      condition = NodeCondition(
        .nameUnresolved, "uses the last known addresses of a name that does not resolve: \(failure)"
      )
    }
    let lines = addresses.flatMap { host, known in known.map { "\($0) \(host)\n" } }
    guard !lines.isEmpty, !isSaving else { return }
    isSaving = true
    // Comparing with the file also repairs one that was deleted. A failed write is repeated.
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [files, text = lines.joined()] in
      guard NameResolver.savedText(in: files.root) != text else { return }
      try files.replace(NameResolver.savedFile, with: Array(text.utf8))
    }.assumeIsolated().whenComplete { _ in self.isSaving = false }
  }
}
