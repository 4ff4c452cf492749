internal import Glibc
internal import JSONText

/// Runs `kvctl vip observe` on a separate lab host and parses its output.
final class VIPObserverProcess {
  /// One output line of `kvctl vip observe -o json`.
  struct Event: Equatable, Sendable {
    var name = ""
    /// The event time in nanoseconds of CLOCK_BOOTTIME, or 0 for the final summary event.
    var at: UInt64 = 0
    var begin: UInt64 = 0
    var queries: UInt64 = 0
    var frames: UInt64 = 0
  }

  private let process: ChildProcess
  private let path: String

  /// Starts the observer process.
  init(
    _ lab: NamespaceTestCluster, address: String = TestNetworkTopology.virtualAddress,
    log path: String, group: pid_t
  ) throws(HarnessError) {
    self.path = path
    process = try ChildProcess(
      [
        "nsenter", "--net=/run/netns/\(TestNetworkTopology.observer)", lab.kvctl, "vip", "observe",
        "--interface", "eth0", "--address", address, "-o", "json",
      ], log: path, group: group)
  }

  /// All events reported so far.
  var events: [Event] {
    TextFile.read(path).split(separator: "\n").compactMap { Self.parseEvent(Array($0.utf8)) }
  }

  /// Stops the observer and returns its summary, or nil if it sent no queries or received no
  /// frames.
  func stop() async -> Event? {
    process.signal(SIGTERM)
    _ = await process.exitStatus(within: .seconds(5))
    let summary = events.last { $0.name == "summary" }
    guard let summary, summary.queries > 0, summary.frames > 0 else { return nil }
    return summary
  }

  /// The end of the observer's output if it has exited, or nil while it is running.
  var problem: String? {
    process.exitStatus() == nil ? nil : String(TextFile.read(path).suffix(300))
  }

  static func parseEvent(_ line: [UInt8]) -> Event? {
    var event = Event()
    var scanner = JSONScanner(line)
    do {
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        switch name {
        case "finding": event.name = try scanner.readString()
        case "at": event.at = try scanner.readUInt64()
        case "begin": event.begin = try scanner.readUInt64()
        case "questions": event.queries = try scanner.readUInt64()
        case "frames": event.frames = try scanner.readUInt64()
        default: _ = try scanner.skipValue()
        }
      }
    } catch { return nil }
    return event
  }
}
