internal import AddressHosting
internal import ChildProcesses
internal import ClientProtocol
internal import Determinism
internal import DurableFiles
internal import FoundationEssentials
internal import Glibc
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import NetworkTypes
internal import NodeRuntime
internal import ProcessSupport

/// Runs the operator's hook programs.
///
/// A file is written before a claim hook, updated when that succeeds, and deleted after the release
/// hook. After a crash, the remaining files show which release hooks still need to run. Another
/// file marks an address that may be pinned, whose release hook must wait.
struct HookRunner {
  private static let pinSuffix = ".pinned"

  let programs: String?
  let directory: String
  let loop: any EventLoop
  let log: Logger

  private var names: [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
  }

  var markedAsPinned: SortedMap<IPAddress, PinMarker> {
    var markers = SortedMap<IPAddress, PinMarker>()
    for name in names where name.hasSuffix(Self.pinSuffix) {
      let stem = String(name.dropLast(Self.pinSuffix.count))
      guard let address = IPAddress(stem) else { continue }
      // A full disk leaves the marker empty. The recorded claim is then taken for the pinned one.
      let claim: AssignmentHook? = read(stem)
      var marker: PinMarker = read(name) ?? claim.map { PinMarker(assignment: $0) } ?? .unknown
      marker.assignment?.hasSucceeded = nil
      marker.assignment?.runsWithoutDisk = nil
      marker.assignment = marker.assignment.flatMap(Self.validated)
      markers[address] = marker
    }
    return markers
  }

  var unreleased: [AssignmentHook] {
    names.filter { !$0.hasSuffix(DurableFile.partialSuffix) }.compactMap { read($0) }
      .compactMap(Self.validated)
  }

  private static func validated(_ hook: AssignmentHook) -> AssignmentHook? {
    ServiceAddress.isName(hook.hook) ? hook : nil
  }

  private func read<Record: Decodable>(_ name: String) -> Record? {
    FileManager.default.contents(atPath: "\(directory)/\(name)")
      .flatMap { try? JSONDecoder().decode(Record.self, from: $0) }
  }

  /// - Parameter completion: called with the reason that the hook cannot run on this host, or nil.
  func find(_ hook: String, completion: @escaping (String?) -> Void) {
    guard let programs else {
      return completion(
        "addresses.programs is not set on this host; set it to the directory that contains "
          + "the hook \(hook)")
    }
    let path = "\(programs)/\(hook)"
    ExternalPath(programs).check(
      on: loop,
      {
        guard access(path, X_OK) != 0 else { return nil }
        return switch errno {
        case ENOENT: "\(path) is missing"
        case EACCES: "\(path) is not executable by kvnode's user"
        case let code: "\(path): \(String(cString: strerror(code)))"
        }
      }, completion: completion)
  }

  /// - Parameter completion: called with the failure message, or nil on success.
  func run(
    _ action: AddressHookScheduler.Action, _ claim: AssignmentHook,
    completion: @escaping (String?) -> Void
  ) {
    // An interrupted release may have undone the claim, so the record must not report success.
    let recorded =
      action == .verify
      ? loop.makeSucceededVoidFuture() : record(claim, onlyIfPresent: action == .release)
    wait(for: recorded, claim).assumeIsolated().flatMap { execute(action, claim) }.flatMap {
      failure in
      wait(for: updateRecord(of: claim, after: action, hasSucceeded: failure == nil), claim)
        .map { failure }
    }.whenSuccess(completion)
  }

  private func wait(for write: EventLoopFuture<Void>, _ claim: AssignmentHook) -> EventLoopFuture<
    Void
  > {
    guard claim.runsWithoutDisk == true else { return write }
    let done = loop.makePromise(of: Void.self)
    write.cascade(to: done)
    loop.schedule(after: Limits.hookRecordTimeout) { done.succeed() }
    return done.futureResult
  }

  private func updateRecord(
    of claim: AssignmentHook, after action: AddressHookScheduler.Action, hasSucceeded: Bool
  ) -> EventLoopFuture<Void> {
    // A failed release hook is not retried after a restart, when another node may hold the address.
    if action == .release { return deleteRecord(of: claim) }
    guard action == .claim, hasSucceeded else { return loop.makeSucceededVoidFuture() }
    var succeeded = claim
    succeeded.hasSucceeded = true
    return record(succeeded)
  }

  /// A pin's file needs no sync, because a pin ends when the host loses power.
  func mark(_ address: IPAddress, _ marker: PinMarker?, completion: @escaping (String?) -> Void) {
    let path = "\(directory)/\(address)\(Self.pinSuffix)"
    NIOThreadPool.singleton.runIfActive(eventLoop: loop) { () -> String? in
      guard let marker else {
        try DurableFile.remove(path)
        return nil
      }
      try DurableFile.makeDirectory(directory, mode: 0o755)
      let bytes = try JSONEncoder().encode(marker)
      if marker.isCandidacy {
        // A check's arguments may be secret.
        try DurableFile.write(bytes, to: path, mode: 0o600)
      } else {
        try bytes.write(to: URL(filePath: path))
      }
      return nil
    }.recover {
      "cannot update \(path): \($0); without that file, kvnode's next start runs the release hook"
        + (marker?.isCandidacy == true ? ", and waits for a quorum" : "")
    }.assumeIsolated().whenSuccess(completion)
  }

  private func execute(_ action: AddressHookScheduler.Action, _ claim: AssignmentHook)
    -> EventLoopFuture<String?>
  {
    guard let programs else {
      return loop.makeSucceededFuture(
        "cannot run: addresses.programs is not set on this host")
    }
    let result = loop.makePromise(of: String?.self)
    do throws(SpawnError) {
      try HookProcess(
        ["\(programs)/\(claim.hook)", action.rawValue, claim.address, claim.service],
        environment: ["QUOIN_FENCING_TOKEN": "\(claim.fencingToken)"],
        until: BootClock.now() + .milliseconds(claim.timeoutMilliseconds), on: loop
      ) { outcome in
        switch outcome {
        case .succeeded: result.succeed(nil)
        case .failed: result.succeed("failed")
        case .notStarted(let reason): result.succeed("cannot run: \(reason)")
        case .timedOut: result.succeed("was killed after \(claim.timeoutMilliseconds) ms")
        }
      }
    } catch {
      result.succeed("cannot run: \(error)")
    }
    return result.futureResult
  }

  private func deleteRecord(of claim: AssignmentHook) -> EventLoopFuture<Void> {
    let path = "\(directory)/\(claim.address)"
    return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      _ = try DurableFile.remove(path)
    }.recover {
      log.warning("\($0); delete it, or kvnode's next start repeats the release hook")
    }
  }

  private func record(_ claim: AssignmentHook, onlyIfPresent: Bool = false) -> EventLoopFuture<Void>
  {
    let path = "\(directory)/\(claim.address)"
    return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      guard !onlyIfPresent || access(path, F_OK) == 0 else { return }
      try DurableFile.makeDirectory(directory, mode: 0o755)
      try DurableFile.write(JSONEncoder().encode(claim), to: path, mode: 0o644)
    }.recover {
      log.warning("cannot record the claim of \(claim.address) in \(directory): \($0)")
    }
  }
}
