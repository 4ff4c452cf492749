package import ClientProtocol
internal import Glibc
package import NIOCore
internal import NIOPosix
internal import PosixStorage
internal import Synchronization
internal import WriteAheadLog

/// The disk test of `kvctl doctor`.
package enum DiskProbe {
  /// The directories being tested. A hung disk blocks a thread, and must not block a second one.
  private static let busy = Mutex<Set<String>>([])
  private static let name = "disk"

  package static func check(_ directory: String, on loop: any EventLoop) async -> [HostCheck] {
    let hung = [HostCheck(name, "cannot finish a sync in \(directory)", failure: .diskHung)]
    guard busy.withLock({ $0.insert(directory).inserted }) else { return hung }
    let result = loop.makePromise(of: [HostCheck].self)
    let timer = loop.scheduleTask(in: Limits.syncBudget * 2) { result.succeed(hung) }
    defer { timer.cancel() }
    NIOThreadPool.singleton.submit { _ in
      let checks = [timeSyncs(in: directory)] + volatility(of: directory)
      busy.withLock { _ = $0.remove(directory) }
      result.succeed(checks)
    }
    return (try? await result.futureResult.get()) ?? hung
  }

  private static func timeSyncs(in directory: String) -> HostCheck {
    let file = ProbeFile(in: directory)
    let deadline = NIODeadline.now() + Limits.syncBudget
    var times: [Duration] = []
    while times.count < Limits.syncs, NIODeadline.now() < deadline || times.isEmpty {
      do { times.append(try file.measure()) } catch {
        return failure(error.errnoCode, in: directory)
      }
    }
    let median = times.sorted()[times.count / 2]
    return HostCheck(
      name, "needs \(median.millisecondsText) for a sync in \(directory)",
      failure: median > Limits.slowSync ? .diskSlow : nil)
  }

  private static func failure(_ code: Int32, in directory: String) -> HostCheck {
    let cause = "\(directory): \(String(cString: strerror(code)))"
    // The probe's file has no name, but needs an inode.
    if let shortage = SpaceShortage(errno: code, on: directory, creatingFile: true) {
      let message = "cannot write in \(directory): \(shortage); \(shortage.remedy)"
      return HostCheck(name, message, failure: .diskFull)
    }
    return switch code {
    case EACCES, EPERM: .note(name, "did not test the disk of \(cause)")
    case EMFILE, ENFILE: HostCheck(name, "cannot open a file in \(cause)", failure: .hostLimit)
    case _: HostCheck(name, "cannot write in \(cause)", failure: .diskError)
    }
  }

  private static func volatility(of directory: String) -> [HostCheck] {
    guard HostSettings.fileSystemType(of: directory) == "tmpfs" else { return [] }
    return [.note(name, "keeps \(directory) on tmpfs, so a reboot erases it")]
  }
}

extension Duration {
  var millisecondsText: String {
    let tenths = Int(self / .microseconds(100))
    return tenths < 100 ? "\(tenths / 10).\(tenths % 10) ms" : "\(tenths / 10) ms"
  }
}
