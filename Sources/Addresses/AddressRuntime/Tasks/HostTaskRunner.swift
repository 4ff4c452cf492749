package import AddressHosting
internal import ChildProcesses
internal import ClientProtocol
package import Determinism
internal import Glibc
internal import GuardProtocol
internal import LinuxNetwork
package import Logging
package import NIOCore
package import NetworkTypes
internal import NodeRuntime
internal import ProcessSupport

/// Runs checks, hooks and lookups for the service addresses. Confined to the node's event loop.
package final class HostTaskRunner {
  var onEvent: (HostingEvent) -> Void = { _ in }

  private let programs: String?
  private let hooks: HookRunner
  private let registrations: (String) -> [BackendRegistration]?
  private let loop: any EventLoop
  private var cancellations: [UInt32: () -> Void] = [:]

  /// - Parameters:
  ///   - programs: the directory of the allowed check and hook programs.
  ///   - claimsDirectory: where to record the hooks whose `release` has yet to run.
  ///   - registrations: reads the values under a key prefix from this node's store.
  package init(
    programs: String?, claimsDirectory: String, on loop: any EventLoop, log: Logger,
    registrations: @escaping (String) -> [BackendRegistration]?
  ) {
    (self.programs, self.loop, self.registrations) = (programs, loop, registrations)
    hooks = HookRunner(programs: programs, directory: claimsDirectory, loop: loop, log: log)
  }

  package var unreleasedHooks: [AssignmentHook] { hooks.unreleased }
  package var markedAsPinned: SortedMap<IPAddress, PinMarker> { hooks.markedAsPinned }

  func start(_ task: HostTask, as id: UInt32) {
    let finish: (String?) -> Void = { [weak self] in
      self?.cancellations[id] = nil
      self?.onEvent(.finished(id, failure: $0))
    }
    switch task {
    case .check(.program(let name, let arguments)):
      cancellations[id] = run(name, arguments, as: id, completion: finish)
    case .check(.process(let name)):
      ExternalPath("/proc").check(on: loop, { ProcessCheck.failure(name) }, completion: finish)
    case .check(let probe):
      let check = NetworkCheck(completion: finish)
      cancellations[id] = check.cancel
      check.start(probe, on: loop)
    case .checkBackend(let probe, let host, let source):
      let check = NetworkCheck(host: host, source: source, completion: finish)
      cancellations[id] = check.cancel
      check.start(probe, on: loop)
    case .probeBalancer(let address, let rule, let target):
      guard let client = rule.client(of: address, reaching: target, ports: Limits.checkPorts) else {
        return finish("there is no route to \(address)")
      }
      let check = NetworkCheck(source: client.address, ports: client.ports, completion: finish)
      cancellations[id] = check.cancel
      check.start(.tcp(address, port: rule.port), on: loop)
    case .hook(let action, let hook): hooks.run(action, hook, completion: finish)
    case .markPinned(let address, let marker): hooks.mark(address, marker, completion: finish)
    case .findHook(let name): hooks.find(name, completion: finish)
    case .findUnit(let name):
      let path = SystemdUnitPaths.path(of: name)
      finish(access(path, F_OK) != 0 && errno == ENOENT ? "\(path) is missing" : nil)
    case .readRegistrations(let prefix): onEvent(.registrations(id, registrations(prefix)))
    }
  }

  func cancel(_ id: UInt32) { cancellations.removeValue(forKey: id)?() }

  /// - Returns: a function that kills the program, or nil if it did not start.
  private func run(
    _ name: String, _ arguments: [String], as id: UInt32, completion: @escaping (String?) -> Void
  ) -> (() -> Void)? {
    guard let programs else {
      completion("cannot run \(name): addresses.programs is not set on this host")
      return nil
    }
    do throws(SpawnError) {
      let command = ["\(programs)/\(name)"] + arguments
      let output = OutputTail(lineBytes: Limits.checkOutputBytes)
      return try HookProcess(command, until: .distantFuture, output: output, on: loop) {
        [weak self] outcome in
        switch outcome {
        case .succeeded: completion(nil)
        case .timedOut: completion("the program timed out")
        case .notStarted(let reason): completion(reason)
        case .failed(let status):
          self?.cancellations[id] = nil
          let failure = "the program failed with \(status)"
          self?.onEvent(.programFailed(id, failure: failure, output: output?.lastLine ?? ""))
        }
      }.kill
    } catch {
      completion(error.description)
      return nil
    }
  }
}
