package import AdminSupport
package import Determinism
internal import Glibc
internal import LinuxNetwork
package import NetworkTypes

/// Asks a segment again and again who has an address, and tells what it hears.
package struct AddressObserver {
  /// Between two questions.
  static let beat = TimeSpan.milliseconds(10)

  private let segment: Segment
  package private(set) var record = SegmentRecord()

  package init(_ address: IPAddress, on interface: String) throws(CommandFailure) {
    do throws(NetworkFault) {
      segment = try Segment(for: address, on: try NetworkInterface.named(interface))
    } catch {
      throw CommandFailure("cannot observe \(address) on \(interface): \(error)")
    }
  }

  /// Until `deadline`, or until somebody ends it by a signal.
  package mutating func run(
    until deadline: Instant, _ monitor: some ProgressMonitor,
    tell: (SegmentRecord.Finding) throws -> Void
  ) throws {
    var next = BootClock.now()
    while !monitor.isInterrupted {
      let now = BootClock.now()
      guard now < deadline else { break }
      if now >= next {
        // A missed question is not made up for, because an answer belongs to the last one.
        next = now + Self.beat
        record.asked()
        try ask()
      }
      var interest = pollfd(fd: segment.descriptor, events: Int16(POLLIN), revents: 0)
      let rest = next.since(BootClock.now()).nanoseconds
      guard poll(&interest, 1, Int32(rest / 1_000_000 + 1)) > 0 else { continue }
      for finding in try listen() { try tell(finding) }
    }
    for finding in record.end(at: BootClock.now()) { try tell(finding) }
  }

  private func ask() throws(CommandFailure) {
    do throws(NetworkFault) { try segment.probe() } catch {
      throw CommandFailure("cannot send probes on \(segment.interface.name): \(error)")
    }
  }

  private mutating func listen() throws(CommandFailure) -> [SegmentRecord.Finding] {
    let events: [SegmentEvent]
    do throws(NetworkFault) { events = try segment.receive() } catch {
      throw CommandFailure("cannot listen on \(segment.interface.name): \(error)")
    }
    let now = BootClock.now()
    var findings: [SegmentRecord.Finding] = []
    for event in events {
      switch event {
      case .claimed(let holder):
        findings += record.heard(holder, isAnswer: false, at: now)
      case .probed, .asked: break
      }
    }
    return findings
  }
}
