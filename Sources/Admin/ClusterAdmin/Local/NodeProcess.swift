package import AdminSupport
internal import CProcess
package import ClusterBootstrap
internal import Glibc
internal import PosixStorage

/// The kvnode process that uses a data directory. It is referenced by a pidfd (pidfd_open(2)), so a
/// signal never reaches another process that reuses the PID.
package final class NodeProcess {
  let directory: String
  package let pid: Int32
  /// The PID in the process's own PID namespace, which is the one that kvnode reports in its
  /// status. It differs from `pid` if kvnode runs in a container.
  let namespacePID: Int32
  private let descriptor: Int32

  private init(_ directory: String, pid: Int32, namespacePID: Int32, _ descriptor: Int32) {
    self.directory = directory
    self.pid = pid
    self.namespacePID = namespacePID
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  /// Returns the kvnode process that has locked `directory`, or nil if the directory is not locked.
  /// Throws if the locking process is not visible or cannot be confirmed to be a kvnode.
  static func running(on directory: String) throws(CommandFailure) -> NodeProcess? {
    while let holder = try LocalCluster.holder(of: directory) {
      guard case .owner(let pid, let namespacePID, let program) = holder,
        program.hasPrefix("kvnode")
      else { throw rejection(directory, holder) }
      let descriptor = process_open(pid)
      guard descriptor >= 0 || descriptor == -ESRCH else {
        throw CommandFailure(
          "cannot signal \(holder) on \(directory): \(String(cString: strerror(-descriptor)))"
        )
      }
      guard descriptor >= 0 else { continue }
      let process = NodeProcess(directory, pid: pid, namespacePID: namespacePID, descriptor)
      // Check that the same PID still holds the directory's lock. The PID could have been reused
      // before the pidfd was opened.
      if try LocalCluster.holder(of: directory) == holder { return process }
    }
    return nil
  }

  /// Sends a signal. Does nothing if the process has exited.
  func signal(_ number: Int32) throws(CommandFailure) {
    let code = process_signal(descriptor, number)
    guard code != 0, code != ESRCH else { return }
    throw CommandFailure(
      "cannot stop process \(pid) on \(directory): \(String(cString: strerror(code)))")
  }

  var hasExited: Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&request, 1, 0) > 0
  }

  private static func rejection(_ directory: String, _ holder: LockHolder) -> CommandFailure {
    let advice =
      switch holder {
      case .owner: "wait for that process to finish"
      case .otherProgram: "that process is not a kvnode; stop it manually"
      case .unseen: "stop it from the container or host where it runs"
      }
    return CommandFailure("\(directory) is in use by \(holder): \(advice)")
  }
}

extension LocalCluster.Node {
  /// Returns the kvnode process that uses this node's data directory, or nil if none is running.
  package func process() throws(CommandFailure) -> NodeProcess? {
    try NodeProcess.running(on: data)
  }
}
