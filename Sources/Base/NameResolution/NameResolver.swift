internal import FoundationEssentials
internal import Glibc
package import NIOCore
internal import NIOPosix
internal import ProcessSupport
internal import Synchronization

/// Resolves host names for the whole process (decision 100).
///
/// getaddrinfo(3) cannot be canceled, so each name has at most one lookup, on a thread of its own.
/// A silent name server therefore delays nothing but the callers that need that name. Members'
/// names are *kept*: their last addresses stand in when a lookup fails or is slow.
package final class NameResolver: Sendable {
  package struct Failure: Error, Equatable, CustomStringConvertible {
    package let description: String
  }

  private struct Name {
    var isKept = false
    var addresses: [SocketAddress] = []
    /// Why the latest lookup failed.
    var failure: Failure?
    var latestStart = NIODeadline.distantPast
    /// Nil unless a lookup is running.
    var waiters: [EventLoopPromise<[SocketAddress]>]?
  }

  package static let shared = NameResolver()

  private let names = Mutex<[String: Name]>([:])
  private let savedFiles = Mutex<(@Sendable () -> [String])?>(nil)
  private let query: @Sendable (String) throws(Failure) -> [SocketAddress]

  package convenience init() { self.init(query: Self.querySystem) }

  init(query: @escaping @Sendable (String) throws(Failure) -> [SocketAddress]) {
    self.query = query
  }

  // MARK: Looking up

  /// Completes with at least one address.
  /// - Parameter timeout: How long a lookup may run before kept addresses are used. Nil waits for
  ///   its result.
  package func addresses(
    of host: String, port: Int = 0, on loop: any EventLoop,
    timeout: TimeAmount? = Limits.lookupTimeout
  ) -> EventLoopFuture<[SocketAddress]> {
    if let literal = try? SocketAddress(ipAddress: host, port: port) {
      return loop.makeSucceededFuture([literal])
    }
    savedFiles.withLock { for text in $0.take()?() ?? [] { restore(text) } }
    let promise = loop.makePromise(of: [SocketAddress].self)
    let fallback: (addresses: [SocketAddress], at: NIODeadline)? = names.withLock { names in
      var name = names[host] ?? Name()
      defer { names[host] = name }
      startLookup(of: host, &name)
      let deadline = name.addresses.isEmpty ? nil : timeout.map { name.latestStart + $0 }
      guard name.waiters != nil else { return (name.addresses, .distantPast) }
      if deadline ?? .distantFuture > .now() { name.waiters?.append(promise) }
      return deadline.map { (name.addresses, $0) }
    }
    if let fallback {
      let timer = loop.scheduleTask(deadline: fallback.at) {
        promise.completeWith(Self.result(fallback.addresses, or: nil, for: host))
      }
      promise.futureResult.whenComplete { _ in timer.cancel() }
    }
    return promise.futureResult.map { found in
      found.map { address in
        var address = address
        address.port = port
        return address
      }
    }
  }

  /// Like the other method, but blocks, and so must not be called on an event loop. Empty if the
  /// name does not resolve.
  package func blockingAddresses(of host: String, port: Int = 0) -> [SocketAddress] {
    let loop = MultiThreadedEventLoopGroup.singleton.any()
    return (try? addresses(of: host, port: port, on: loop).wait()) ?? []
  }

  private func startLookup(of host: String, _ name: inout Name) {
    guard name.waiters == nil else { return }
    name.latestStart = .now()
    if DedicatedThread.start("lookup", { self.runLookup(of: host) }) == 0 { name.waiters = [] }
  }

  private func runLookup(of host: String) {
    var (found, failure) = ([SocketAddress](), Failure?.none)
    do { found = try query(host) } catch { failure = error }
    let waiters = names.withLock { names in
      var name = names[host] ?? Name()
      if failure == nil { name.addresses = found } else { found = name.addresses }
      name.failure = failure
      let waiters = name.waiters.take() ?? []
      names[host] = name.isKept ? name : nil
      return waiters
    }
    for waiter in waiters { waiter.completeWith(Self.result(found, or: failure, for: host)) }
  }

  private static func result(_ found: [SocketAddress], or failure: Failure?, for host: String)
    -> Result<[SocketAddress], any Error>
  {
    found.isEmpty
      ? .failure(failure ?? Failure(description: "\(host): no thread is left to look it up"))
      : .success(found)
  }

  @Sendable private static func querySystem(_ host: String) throws(Failure) -> [SocketAddress] {
    var (hints, list) = (addrinfo(), UnsafeMutablePointer<addrinfo>?.none)
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    let code = getaddrinfo(host, nil, &hints, &list)
    guard code == 0, let list else {
      throw Failure(description: "\(host): \(String(cString: gai_strerror(code)))")
    }
    defer { freeaddrinfo(list) }
    var found: [SocketAddress] = []
    for info in sequence(first: list, next: \.pointee.ai_next).prefix(Limits.addressesPerName) {
      guard let raw = UnsafeRawPointer(info.pointee.ai_addr) else { continue }
      let address =
        info.pointee.ai_family == AF_INET
        ? SocketAddress(raw.load(as: sockaddr_in.self))
        : SocketAddress(raw.load(as: sockaddr_in6.self))
      if !found.contains(address) { found.append(address) }
    }
    return found
  }

  // MARK: Kept names

  /// Keeps the addresses of a name from now on, and looks it up again if that is due.
  /// - Returns: Its last addresses, and why its latest lookup failed.
  @discardableResult
  package func keep(_ host: String) -> (addresses: [String], failure: Failure?) {
    names.withLock { names in
      var name = names[host] ?? Name()
      defer { names[host] = name }
      name.isKept = true
      let interval = name.failure == nil ? Limits.refreshInterval : Limits.retryInterval
      if name.latestStart == .distantPast || .now() >= name.latestStart + interval {
        startLookup(of: host, &name)
      }
      return (name.addresses.compactMap(\.ipAddress), name.failure)
    }
  }

  /// The file in a node's data directory that has its members' names, in the format of hosts(5).
  package static let savedFile = "hosts"

  /// Empty if that file cannot be read.
  package static func savedText(in directory: String) -> String {
    (try? String(contentsOfFile: "\(directory)/\(savedFile)", encoding: .utf8)) ?? ""
  }

  /// Keeps the names of a saved file, unless they have addresses already.
  package func restore(_ text: String) {
    let pairs = text.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
    for (host, lines) in Dictionary(grouping: pairs.filter { $0.count == 2 }, by: { $0[1] }) {
      let addresses = lines.compactMap { try? SocketAddress(ipAddress: $0[0], port: 0) }
      names.withLock { names in
        names[host, default: Name()].isKept = true
        if names[host]?.addresses == [] { names[host]?.addresses = addresses }
      }
    }
  }

  /// Restores the texts that `read` returns, once the first name is looked up.
  package func restoreOnDemand(_ read: @escaping @Sendable () -> [String]) {
    savedFiles.withLock { $0 = read }
  }
}
