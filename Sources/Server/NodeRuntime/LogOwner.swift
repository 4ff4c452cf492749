internal import Determinism
import Glibc
internal import Replica
internal import WriteAheadLog

/// Hands the jobs of the storage thread to the log's keeper in groups, posts the answers, and waits
/// while the disk is full.
///
/// Unchecked: only the storage thread calls it.
final class LogOwner<Files: FileSystem & Sendable>: @unchecked Sendable {
  private var keeper: LogKeeper<Files>
  private let spares: SpareMaker<Files>
  private let mailbox: Mailbox
  private let growth: LogGrowth
  private let times: WriteTimes

  /// Microseconds between two checks for space on a full disk.
  private static var fullPause: UInt32 { 50_000 }

  init(
    _ log: WriteAheadLog<Files>, spares: SpareMaker<Files>, mailbox: Mailbox, growth: LogGrowth,
    times: WriteTimes
  ) {
    self.times = times
    self.growth = growth
    keeper = LogKeeper(log)
    self.spares = spares
    self.mailbox = mailbox
  }

  func perform(_ tasks: [StorageTask], _ worker: Worker<StorageTask>) {
    guard keeper.fault == nil else { return }
    var tasks = tasks
    while true {
      let (before, begun) = (keeper.appendedBytes, BootClock.now())
      // First of all what others wait for.
      mailbox.post(keeper.perform(tasks))
      let added = keeper.appendedBytes - before
      growth.add(added)
      if added > 0 { times.record(BootClock.now().since(begun)) }
      if let fault = keeper.fault { return mailbox.fail("storage failed: \(fault)") }
      // On a full disk, too: what was given up may be the space that is missing.
      if let order = keeper.orderSpare() { spares.make(order, for: worker) }
      guard keeper.isFull, !worker.isStopping else { return }
      usleep(Self.fullPause)
      tasks = worker.takeArrived()
    }
  }
}
