package import AdminSupport
internal import CProcess
package import ClusterBootstrap
internal import Glibc
internal import PosixStorage

/// The kvnode that runs on a data directory, held by a descriptor (pidfd_open(2)): a signal reaches
/// it or nobody, never a process that got its number later.
package final class NodeProcess {
  let directory: String
  package let pid: Int32
  /// The number that it knows itself by, and tells others: another one in a container.
  let ownPid: Int32
  private let descriptor: Int32

  private init(_ directory: String, pid: Int32, ownPid: Int32, _ descriptor: Int32) {
    self.directory = directory
    self.pid = pid
    self.ownPid = ownPid
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  /// Nil when nothing runs there. Throws when what does is not surely a kvnode, or cannot be seen.
  static func running(on directory: String) throws(CommandFailure) -> NodeProcess? {
    while let holder = try LocalCluster.holder(of: directory) {
      guard case .owner(let pid, let ownPid, let program) = holder, program.hasPrefix("kvnode")
      else { throw refusal(directory, holder) }
      let descriptor = process_open(pid)
      guard descriptor >= 0 || descriptor == -ESRCH else {
        throw CommandFailure(
          "cannot signal \(holder) on \(directory): \(String(cString: strerror(-descriptor)))"
        )
      }
      guard descriptor >= 0 else { continue }
      let process = NodeProcess(directory, pid: pid, ownPid: ownPid, descriptor)
      // Once more, now that its number cannot change hands unnoticed.
      if try LocalCluster.holder(of: directory) == holder { return process }
    }
    return nil
  }

  /// Does nothing to one that has ended.
  func signal(_ number: Int32) throws(CommandFailure) {
    let code = process_signal(descriptor, number)
    guard code != 0, code != ESRCH else { return }
    throw CommandFailure(
      "cannot stop process \(pid) on \(directory): \(String(cString: strerror(code)))")
  }

  var hasEnded: Bool {
    var place = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&place, 1, 0) > 0
  }

  private static func refusal(_ directory: String, _ holder: LockHolder) -> CommandFailure {
    let advice =
      switch holder {
      case .owner: "wait for that process to finish"
      case .stranger: "that process is not a kvnode; stop it manually"
      case .unseen: "stop it from the container or host where it runs"
      }
    return CommandFailure("\(directory) is in use by \(holder): \(advice)")
  }
}

extension LocalCluster.Node {
  /// The kvnode that runs on the node's data.
  package func process() throws(CommandFailure) -> NodeProcess? {
    try NodeProcess.running(on: data)
  }
}
