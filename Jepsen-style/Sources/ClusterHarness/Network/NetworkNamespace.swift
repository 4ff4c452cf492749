package import Glibc

/// A network namespace (network_namespaces(7)), and the builder of every test network.
///
/// An anonymous namespace is invisible to other processes. The kernel removes it, with its links,
/// once this object and the processes in it are gone, even after a crash. A named one stays in
/// /run/netns until it is removed, so that later commands find it.
package final class NetworkNamespace: Sendable {
  /// The file that identifies the namespace to ip(8) and nsenter(1).
  package let path: String
  private let name: String?
  private let descriptor: Int32?

  package static let isSupported = unavailableReason(needing: []) == nil

  /// The reason why this machine or user cannot build a network and run `programs` in it, if any.
  package static func unavailableReason(needing programs: [String]) -> String? {
    guard geteuid() == 0 else { return "only root may create network namespaces: run this as root" }
    let missing = (["ip", "nsenter", "unshare"] + programs).filter { !ExternalCommand.exists($0) }
    guard missing.isEmpty else {
      return "missing programs: \(missing.joined(separator: ", ")) "
        + "(Debian: iproute2, nftables, util-linux)"
    }
    guard (try? ExternalCommand.run(["unshare", "--net", "--mount", "true"])) != nil else {
      return "this root may not make network namespaces: the container needs CAP_SYS_ADMIN"
    }
    return nil
  }

  /// Refers to a named namespace, which need not exist yet.
  package init(named name: String) {
    (path, self.name, descriptor) = ("/run/netns/\(name)", name, nil)
  }

  private init(descriptor: Int32) {
    (path, name, self.descriptor) = ("/proc/\(getpid())/fd/\(descriptor)", nil, descriptor)
  }

  deinit { if let descriptor { close(descriptor) } }

  /// The namespace of the calling thread.
  package static func current() throws(HarnessError) -> NetworkNamespace {
    let descriptor = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw TextFile.failure("open", "the current network namespace") }
    return NetworkNamespace(descriptor: descriptor)
  }

  /// Creates an anonymous namespace, with its loopback interface up.
  package static func create() throws(HarnessError) -> NetworkNamespace {
    let origin = try current()
    guard LinuxSystemCalls.enterNewNamespace() == 0 else {
      throw TextFile.failure("create", "a network namespace")
    }
    defer { origin.restore() }
    let created = try current()
    try created.ip(["link set lo up"])
    return created
  }

  /// Creates a named namespace unless it exists, and brings its loopback interface up.
  @discardableResult
  package static func create(named name: String) throws(HarnessError) -> NetworkNamespace {
    let namespace = NetworkNamespace(named: name)
    if !namespace.exists { try ExternalCommand.run(["ip", "netns", "add", name]) }
    try namespace.ip(["link set lo up"])
    return namespace
  }

  package var exists: Bool { access(path, F_OK) == 0 }

  /// Whether the calling thread is in this namespace.
  package var isCurrent: Bool {
    var (own, other) = (stat(), stat())
    return stat("/proc/thread-self/ns/net", &own) == 0 && stat(path, &other) == 0
      && (own.st_dev, own.st_ino) == (other.st_dev, other.st_ino)
  }

  /// The processes in a named namespace, other than this one.
  package func pids() throws(HarnessError) -> [pid_t] {
    guard let name else { return [] }
    return try ExternalCommand.run(["ip", "netns", "pids", name]).split(separator: "\n")
      .compactMap { pid_t($0) }.filter { $0 != getpid() && kill($0, 0) == 0 }
  }

  /// Kills the processes in a named namespace, which would keep it alive, and deletes it.
  package func remove() throws(HarnessError) {
    guard let name else { return }
    for pid in try pids() { kill(pid, SIGKILL) }
    ConditionPoller.wait(5000) { (try? pids().isEmpty) ?? true }
    try ExternalCommand.run(["ip", "netns", "delete", name])
  }

  // MARK: Links

  package func addBridge(_ name: String, options: String = "", addresses: [String] = [])
    throws(HarnessError)
  {
    try ip(["link add name \(name) type bridge \(options)"] + Self.configure(name, addresses))
  }

  /// Adds a veth pair from `port` in this namespace to `interface` in `host`, and brings both up.
  ///
  /// - Parameter addresses: The addresses of `interface`, with their prefix lengths.
  package func connect(
    _ host: NetworkNamespace, port: String, bridge: String? = nil, interface: String = "eth0",
    mac: String? = nil, addresses: [String] = []
  ) throws(HarnessError) {
    let peer = "name \(interface) \(mac.map { "address \($0)" } ?? "") netns \(host.path)"
    try ip([
      "link add name \(port) type veth peer \(peer)",
      "link set dev \(port) \(bridge.map { "master \($0)" } ?? "") up",
    ])
    try host.ip(Self.configure(interface, addresses))
  }

  private static func configure(_ interface: String, _ addresses: [String]) -> [String] {
    // Duplicate address detection would leave an IPv6 address unusable for one or two seconds.
    ["link set dev \(interface) up"]
      + addresses.map { "address add \($0) dev \(interface) \($0.contains(":") ? "nodad" : "")" }
  }

  // MARK: Running code inside

  /// The command prefix that execs a program in this namespace.
  package var commandPrefix: [String] {
    name.map { ["ip", "netns", "exec", $0] } ?? ["nsenter", "--net=\(path)"]
  }

  /// Runs ip(8) commands up to the first that fails, and returns their output.
  @discardableResult
  package func ip(_ commands: [String]) throws(HarnessError) -> String {
    let origin = try enter()
    defer { origin.restore() }
    return try ExternalCommand.run(
      ["ip", "-batch", "-"], input: commands.joined(separator: "\n") + "\n", includesErrors: false)
  }

  /// Runs a shell script up to its first failing command, and returns its standard output.
  @discardableResult
  package func sh(_ script: String) throws(HarnessError) -> String {
    let origin = try enter()
    defer { origin.restore() }
    return try ExternalCommand.sh(script)
  }

  /// Runs `body` with the calling thread in this namespace. The sockets, processes and threads that
  /// it creates stay there.
  package func withThread<Value>(_ body: () -> Value) throws(HarnessError) -> Value {
    let origin = try enter()
    defer { origin.restore() }
    return body()
  }

  /// Runs `body`, which may block for long, on a new thread in this namespace.
  package func withNewThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value)
    async throws -> Value
  {
    try await withCheckedThrowingContinuation { continuation in
      // The thread leaves the namespace before it resumes the task, which may spawn a thread.
      let work = ThreadBody {
        continuation.resume(with: Result { try self.withThread { Result(catching: body) }.get() })
      }
      var thread = pthread_t()
      let code = pthread_create(
        &thread, nil,
        { argument in
          if let argument { Unmanaged<ThreadBody>.fromOpaque(argument).takeRetainedValue().run() }
          return nil
        }, Unmanaged.passRetained(work).toOpaque())
      precondition(code == 0, "cannot create a thread: error \(code)")
      pthread_detach(thread)
    }
  }

  /// Moves the calling thread here, and returns the namespace that it has left.
  private func enter() throws(HarnessError) -> NetworkNamespace {
    let origin = try Self.current()
    let target = open(path, O_RDONLY | O_CLOEXEC)
    guard target >= 0 else { throw TextFile.failure("open", path) }
    defer { close(target) }
    guard LinuxSystemCalls.enter(namespace: target) == 0 else {
      throw TextFile.failure("enter", path)
    }
    return origin
  }

  /// Returns the calling thread to a namespace from `current()`.
  private func restore() {
    let code = LinuxSystemCalls.enter(namespace: descriptor ?? -1)
    precondition(code == 0, "cannot return to the thread's network namespace: errno \(errno)")
  }
}

private final class ThreadBody {
  let run: () -> Void

  init(_ run: @escaping () -> Void) { self.run = run }
}
