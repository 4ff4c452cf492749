import CProcess
import Glibc

/// A non-blocking Unix socket that preserves message boundaries (SOCK_SEQPACKET, unix(7)).
final class SeqPacketSocket {
  let descriptor: Int32

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }

  /// Listens at a path that only `owner` and root may connect to. A stale socket file left by a
  /// crash is replaced. A socket on which another process still listens is not replaced.
  static func listen(at path: String, owner: uid_t) throws(SystemError) -> SeqPacketSocket {
    let address = try Self.address(path)
    if try isListening(at: path) {
      throw SystemError(message: "another vipguard is already listening at \(path)")
    }
    unlink(path)
    if let slash = path.lastIndex(of: "/"), slash != path.startIndex {
      // Ignore the result of `mkdir`. An existing directory is fine, and if the directory cannot be
      // created, `bind` fails later.
      mkdir(String(path[..<slash]), 0o755)
    }
    let listener = try make()
    let mask = umask(0o177)
    let bound = address.withSockAddr { bind(listener.descriptor, $0, $1) }
    umask(mask)
    guard bound == 0 else { throw SystemError("cannot listen at \(path)") }
    guard chown(path, owner, gid_t.max) == 0 else {
      throw SystemError("cannot change the owner of \(path) to user \(owner)")
    }
    guard Glibc.listen(listener.descriptor, Limits.backlog) == 0 else {
      throw SystemError("cannot listen at \(path)")
    }
    return listener
  }

  static func isListening(at path: String) throws(SystemError) -> Bool {
    try withExtendedLifetime(make()) { probe throws(SystemError) in
      try address(path).withSockAddr { connect(probe.descriptor, $0, $1) } == 0
    }
  }

  struct PeerCredentials {
    let process: pid_t
    let user: uid_t
  }

  /// The next pending connection, if any.
  func accept() -> (SeqPacketSocket, PeerCredentials)? {
    let descriptor = Glibc.accept(self.descriptor, nil, nil)
    guard descriptor >= 0 else { return nil }
    // A peer without credentials keeps an invalid user ID and is rejected.
    var (process, user) = (pid_t(0), uid_t.max)
    _ = process_peer_of(descriptor, &process, &user)
    return (SeqPacketSocket(descriptor), PeerCredentials(process: process, user: user))
  }

  enum ReceiveResult {
    /// A packet's bytes, and any socket descriptors that were passed with it.
    case packet(ArraySlice<UInt8>, [ReceivedSocketDescriptor])
    case wouldBlock
    case closed
  }

  /// Reads the next packet into `buffer`. A packet that does not fit is treated as the end of the
  /// connection.
  func receive(into buffer: inout [UInt8]) -> ReceiveResult {
    let capacity = buffer.count
    var passed = [Int32](repeating: -1, count: Int(process_passed_most))
    var found: Int32 = 0
    let count = process_receive_passed(descriptor, &buffer, capacity, &passed, &found)
    let sockets = passed.prefix(Int(found)).map { ReceivedSocketDescriptor($0) }
    if count > 0, count <= capacity { return .packet(buffer[..<count], sockets) }
    return count == -Int(EAGAIN) || count == -Int(EINTR) ? .wouldBlock : .closed
  }

  /// Sends one complete packet without blocking. Returns false if the peer has disconnected or the
  /// socket's buffer is full.
  func send(_ packet: [UInt8]) -> Bool {
    let flags = Int32(MSG_NOSIGNAL | MSG_DONTWAIT)
    return Glibc.send(descriptor, packet, packet.count, flags) == packet.count
  }

  private static func make() throws(SystemError) -> SeqPacketSocket {
    let kind = SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
    let descriptor = socket(AF_UNIX, Int32(kind), 0)
    guard descriptor >= 0 else { throw SystemError("socket(AF_UNIX)") }
    return SeqPacketSocket(descriptor)
  }

  private struct Address {
    var value = sockaddr_un()

    func withSockAddr(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
      withUnsafePointer(to: value) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          body($0, socklen_t(MemoryLayout<sockaddr_un>.size))
        }
      }
    }
  }

  private static func address(_ path: String) throws(SystemError) -> Address {
    var address = Address()
    address.value.sun_family = sa_family_t(AF_UNIX)
    let bytes = Array(path.utf8)
    let capacity = MemoryLayout.size(ofValue: address.value.sun_path)
    guard !bytes.isEmpty, bytes.count < capacity else {
      throw SystemError(message: "\(path): a socket path must have 1 to \(capacity - 1) bytes")
    }
    withUnsafeMutableBytes(of: &address.value.sun_path) { $0.copyBytes(from: bytes) }
    return address
  }
}
