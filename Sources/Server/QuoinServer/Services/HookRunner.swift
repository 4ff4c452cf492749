import ChildProcesses
import ClientProtocol
import Determinism
import Foundation
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import VirtualIP

/// Runs the hook of one address: one run at a time, in order. It outlives the address.
///
/// A file records each claim until its release has run, so that the next process can release what
/// a crashed one held.
final class HookRunner {
  /// A hook and the hold that it runs for.
  struct Subject: Codable, Sendable {
    let hook: String
    let address: String
    let service: String
    /// The hold's number, which grows with every assignment of the address.
    let fencingToken: UInt64
    let timeoutMilliseconds: UInt64
  }

  private let setting: ServiceHost.Setting
  /// Completes when everything that was requested has run.
  private(set) var idle: EventLoopFuture<Void>

  init(_ setting: ServiceHost.Setting) {
    self.setting = setting
    idle = setting.loop.makeSucceededVoidFuture()
  }

  /// The claims that an earlier process has not released. Reads the disk.
  static func unreleased(in directory: String) -> [Subject] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    return names.compactMap { FileManager.default.contents(atPath: "\(directory)/\($0)") }
      .compactMap { try? JSONDecoder().decode(Subject.self, from: $0) }
      .filter { ServiceAddress.isName($0.hook) }
  }

  /// - Parameter completion: gets why the hook failed, or nil.
  func run(
    _ verb: HookSchedule.Verb, _ subject: Subject,
    completion: @escaping (String?) -> Void = { _ in }
  ) {
    idle = idle.assumeIsolated().flatMap { [self] in
      verb == .claim ? record(subject, isHeld: true) : setting.loop.makeSucceededVoidFuture()
    }.flatMap { [self] in execute(verb, subject) }.flatMap { [self] failure in
      let text = "hook: \(subject.hook) \(verb) \(subject.address) \(subject.service)"
      if let failure {
        setting.log.error("\(text) \(failure)")
      } else if verb != .verify {
        setting.log.info("\(text) succeeded")
      }
      completion(failure.map { "the \(verb) hook \($0)" })
      // A failed release is not repeated: by then another node may hold the address.
      return verb == .release
        ? record(subject, isHeld: false) : setting.loop.makeSucceededVoidFuture()
    }.nonisolated()
  }

  private func execute(_ verb: HookSchedule.Verb, _ subject: Subject) -> EventLoopFuture<String?> {
    guard let programs = setting.programs else {
      return setting.loop.makeSucceededFuture(
        "cannot run: addresses.programs is not set on this host")
    }
    let result = setting.loop.makePromise(of: String?.self)
    do throws(SpawnError) {
      try Hook(
        ["\(programs)/\(subject.hook)", verb.rawValue, subject.address, subject.service],
        environment: ["QUOIN_FENCING_TOKEN": "\(subject.fencingToken)"],
        until: BootClock.now() + .milliseconds(subject.timeoutMilliseconds), on: setting.loop
      ) { outcome in
        switch outcome {
        case .succeeded: result.succeed(nil)
        case .failed: result.succeed("failed")
        case .timedOut: result.succeed("was killed after \(subject.timeoutMilliseconds) ms")
        }
      }
    } catch {
      result.succeed("cannot run: \(error)")
    }
    return result.futureResult
  }

  private func record(_ subject: Subject, isHeld: Bool) -> EventLoopFuture<Void> {
    let (directory, log) = (setting.claimsDirectory, setting.log)
    return NIOThreadPool.singleton.runIfActive(eventLoop: setting.loop) {
      let file = URL(filePath: "\(directory)/\(subject.address)")
      guard isHeld else { return try? FileManager.default.removeItem(at: file) }
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try JSONEncoder().encode(subject).write(to: file, options: .atomic)
      return ()
    }.map { (_: Void?) in }.recover {
      log.warning("cannot record the claim of \(subject.address) in \(directory): \($0)")
    }
  }
}
