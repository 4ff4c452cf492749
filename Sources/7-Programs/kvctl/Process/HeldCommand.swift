internal import Glibc
internal import KeyValueClient

/// A user's command that may only run while a lock is held.
struct HeldCommand {
  let lock: HeldLock
  /// Without any, the lock is only kept.
  let words: [String]

  private enum Event: Sendable {
    case ended(Int32)
    case signalled(Int32, isForUs: Bool)
    /// The lock was not renewed for so long that it is time to end.
    case atRisk
    case lost
  }

  /// Ends kvctl with the command's exit status.
  func run() async throws {
    PassedSignals.begin()
    let command = try await started()
    let status = await follow(command)
    let isHeld = lock.isHeld
    try? await lock.release()
    guard isHeld else {
      throw CommandFailure(
        "the lock was lost, and \(words.first ?? "waiting") was ended", status: .negative)
    }
    guard let status else {
      throw CommandFailure(
        "the lock could not be renewed in time, and \(words[0]) was ended: see kvctl status",
        status: .negative)
    }
    exit(status)
  }

  private func started() async throws -> UserCommand.Running? {
    guard !words.isEmpty else {
      var printer = Printer()
      try printer.line(lock.proof.headerText)
      try printer.flush()
      return nil
    }
    let command = UserCommand(
      words: words,
      environment: [
        ("QUOIN_LOCK", lock.proof.headerText), ("QUOIN_TOKEN", "\(lock.token.number)"),
        ("QUOIN_LEASE", "\(lock.lease.id.number)"),
      ], endsWithUs: true)
    do { return try await command.start() } catch {
      try? await lock.release()
      throw error
    }
  }

  /// - Returns: the exit status; nil when the command was told to end for the lock's sake.
  private func follow(_ command: UserCommand.Running?) async -> Int32? {
    await withTaskGroup(of: Event?.self) { group in
      if let command { group.addTask { .ended(await command.ending()) } }
      group.addTask { await Self.signal() }
      group.addTask { await risk() }
      group.addTask {
        await lock.untilLost()
        return Task.isCancelled ? nil : .lost
      }
      defer { group.cancelAll() }
      var wasAtRisk = false
      for await case let event? in group {
        switch event {
        case .ended(let status): return wasAtRisk ? nil : status
        case .signalled(let number, let isForUs):
          guard let command else { return 0 }
          if isForUs { command.signal(number) }
          group.addTask { await Self.signal() }
        case .atRisk:
          wasAtRisk = true
          command?.signal(SIGTERM)
        case .lost:
          guard let command else { return 1 }
          command.signal(SIGKILL)
        }
      }
      return 1
    }
  }

  private static func signal() async -> Event? {
    guard let (number, isForUs) = try? await PassedSignals.next() else { return nil }
    return .signalled(number, isForUs: isForUs)
  }

  /// A quarter of the lock's time is left for the command to end by itself.
  private func risk() async -> Event? {
    let notice = lock.lease.timeToLive / 4
    while true {
      let moment = lock.lease.end - notice
      guard moment > .now else { return .atRisk }
      guard (try? await Task.sleep(until: moment, clock: .continuous)) != nil else { return nil }
    }
  }
}
