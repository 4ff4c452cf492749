import Glibc
import LinuxNetwork
import NetworkTypes
import Synchronization

/// Two network namespaces joined by a veth pair: a host with `eth0` and a neighbor with `peer0`.
/// They are invisible from outside and disappear with the thread that uses them.
struct IsolatedNetwork {
  struct SetupError: Error, CustomStringConvertible {
    let description: String
  }

  static let isSupported = geteuid() == 0 && access("/proc/self/ns/net", R_OK) == 0

  private final class ClosureBox: Sendable {
    let body: @Sendable () -> Void
    init(_ body: @escaping @Sendable () -> Void) { self.body = body }
  }

  private let hostNamespace: Int32
  private let neighborNamespace: Int32

  /// Runs `body` on a new thread in the host's namespace.
  static func run<Value: Sendable>(
    _ body: @escaping @Sendable (IsolatedNetwork) throws -> Value
  ) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
      let work = ClosureBox {
        let origin = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
        let result = Result {
          let network = try IsolatedNetwork()
          defer {
            close(network.hostNamespace)
            close(network.neighborNamespace)
          }
          return try body(network)
        }
        // Restore the namespace first: resuming the task may spawn a thread, which would inherit
        // it.
        try? Self.enter(origin)
        close(origin)
        continuation.resume(with: result)
      }
      var thread = pthread_t()
      pthread_create(
        &thread, nil,
        { argument in
          guard let argument else { return nil }
          Unmanaged<ClosureBox>.fromOpaque(argument).takeRetainedValue().body()
          return nil
        }, Unmanaged.passRetained(work).toOpaque())
      pthread_detach(thread)
    }
  }

  private init() throws {
    neighborNamespace = try Self.makeNamespace()
    hostNamespace = try Self.makeNamespace()
    let namespacePath = "/proc/\(getpid())/fd/\(neighborNamespace)"
    try Self.ip("link add eth0 type veth peer name peer0 netns \(namespacePath)")
    for name in ["lo", "eth0"] { try Self.ip("link set \(name) up") }
    try onNeighbor { try Self.ip("link set peer0 up") }
    guard try Self.wait(upTo: 3000, for: { try NetworkInterface.named("eth0").hasCarrier }) else {
      throw SetupError(description: "the cable does not come up")
    }
  }

  /// Runs `body` in the neighbor's namespace. Sockets opened there stay bound to it.
  func onNeighbor<Value>(_ body: () throws -> Value) throws -> Value {
    try Self.enter(neighborNamespace)
    let result = Result(catching: body)
    try Self.enter(hostNamespace)
    return try result.get()
  }

  // unshare(2) and setns(2) are GNU extensions that the Glibc module does not export.
  private static let cloneNewNet: Int32 = 0x4000_0000  // linux/sched.h CLONE_NEWNET

  private static func makeNamespace() throws -> Int32 {
    typealias UnshareFunction = @convention(c) (Int32) -> Int32
    guard let unshare = dlsym(nil, "unshare").map({ unsafeBitCast($0, to: UnshareFunction.self) }),
      unshare(cloneNewNet) == 0
    else { throw SetupError(description: "no namespace of its own: \(errno)") }
    return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
  }

  private static func enter(_ namespace: Int32) throws {
    typealias SetnsFunction = @convention(c) (Int32, Int32) -> Int32
    guard let setns = dlsym(nil, "setns").map({ unsafeBitCast($0, to: SetnsFunction.self) }),
      setns(namespace, cloneNewNet) == 0
    else { throw SetupError(description: "cannot enter a namespace: \(errno)") }
  }

  /// Runs ip(8) in the namespace of this thread.
  static func ip(_ command: String) throws { try shell("ip " + command) }

  /// Runs a shell command in the namespace of this thread, and throws unless it succeeds.
  static func shell(_ command: String) throws {
    let arguments: [String] = ["sh", "-c", command]
    let argv = arguments.map { strdup($0) }
    defer { for argument in argv { free(argument) } }
    var child = pid_t()
    var status: Int32 = 0
    guard posix_spawnp(&child, "sh", nil, nil, argv + [nil], environ) == 0,
      waitpid(child, &status, 0) == child, status == 0
    else { throw SetupError(description: "failed: \(command)") }
  }

  /// Polls `condition` every millisecond. Returns false on timeout.
  static func wait(upTo milliseconds: Int, for condition: () throws -> Bool) rethrows -> Bool {
    for _ in 0..<milliseconds {
      if try condition() { return true }
      usleep(1000)
    }
    return try condition()
  }
}
