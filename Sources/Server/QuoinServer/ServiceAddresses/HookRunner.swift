import ChildProcesses
import ClientProtocol
import Determinism
import Foundation
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import VirtualIP

/// Runs the operator's hook program for one service address, one invocation at a time and in
/// request order. Queued invocations still run after the address is removed.
///
/// When the node acquires the address, it writes a file that is deleted after the release hook has
/// run. After a crash, the remaining files show which release hooks still need to run.
final class HookRunner {
  /// A hook and the address assignment that it runs for.
  struct AssignmentHook: Codable, Sendable {
    let hook: String
    let address: String
    let service: String
    /// The assignment number, which increases each time the address is assigned.
    let fencingToken: UInt64
    let timeoutMilliseconds: UInt64
  }

  private let context: LocalServiceAddressManager.SharedDependencies
  /// Completes when all queued hook runs have finished.
  private(set) var idle: EventLoopFuture<Void>

  init(_ context: LocalServiceAddressManager.SharedDependencies) {
    self.context = context
    idle = context.loop.makeSucceededVoidFuture()
  }

  /// Reads from disk the records of addresses that this node acquired before it restarted and whose
  /// release hooks have not run.
  static func unreleased(in directory: String) -> [AssignmentHook] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    return names.compactMap { FileManager.default.contents(atPath: "\(directory)/\($0)") }
      .compactMap { try? JSONDecoder().decode(AssignmentHook.self, from: $0) }
      .filter { ServiceAddress.isName($0.hook) }
  }

  /// Queues a run of the hook.
  ///
  /// - Parameter completion: called with the failure message, or nil on success.
  func run(
    _ action: AddressHookScheduler.Action, _ claim: AssignmentHook,
    completion: @escaping (String?) -> Void = { _ in }
  ) {
    idle = idle.assumeIsolated().flatMap { [self] in
      action == .claim ? record(claim, isHeld: true) : context.loop.makeSucceededVoidFuture()
    }.flatMap { [self] in execute(action, claim) }.flatMap { [self] failure in
      let text = "hook: \(claim.hook) \(action) \(claim.address) \(claim.service)"
      if let failure {
        context.log.error("\(text) \(failure)")
      } else if action != .verify {
        context.log.info("\(text) succeeded")
      }
      completion(failure.map { "the \(action) hook \($0)" })
      // Delete the on-disk record even if the release hook failed, so that the hook is not retried
      // after a restart. A retry would be unsafe, because another node may hold the address by
      // then.
      return action == .release
        ? record(claim, isHeld: false) : context.loop.makeSucceededVoidFuture()
    }.nonisolated()
  }

  private func execute(_ action: AddressHookScheduler.Action, _ claim: AssignmentHook)
    -> EventLoopFuture<
      String?
    >
  {
    guard let programs = context.programs else {
      return context.loop.makeSucceededFuture(
        "cannot run: addresses.programs is not set on this host")
    }
    let result = context.loop.makePromise(of: String?.self)
    do throws(SpawnError) {
      try HookProcess(
        ["\(programs)/\(claim.hook)", action.rawValue, claim.address, claim.service],
        environment: ["QUOIN_FENCING_TOKEN": "\(claim.fencingToken)"],
        until: BootClock.now() + .milliseconds(claim.timeoutMilliseconds), on: context.loop
      ) { outcome in
        switch outcome {
        case .succeeded: result.succeed(nil)
        case .failed: result.succeed("failed")
        case .timedOut: result.succeed("was killed after \(claim.timeoutMilliseconds) ms")
        }
      }
    } catch {
      result.succeed("cannot run: \(error)")
    }
    return result.futureResult
  }

  private func record(_ claim: AssignmentHook, isHeld: Bool) -> EventLoopFuture<Void> {
    let (directory, log) = (context.claimsDirectory, context.log)
    return NIOThreadPool.singleton.runIfActive(eventLoop: context.loop) {
      let file = URL(filePath: "\(directory)/\(claim.address)")
      guard isHeld else { return try? FileManager.default.removeItem(at: file) }
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try JSONEncoder().encode(claim).write(to: file, options: .atomic)
      return ()
    }.map { (_: Void?) in }.recover {
      log.warning("cannot record the claim of \(claim.address) in \(directory): \($0)")
    }
  }
}
